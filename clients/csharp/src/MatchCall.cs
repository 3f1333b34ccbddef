using System.Text.Json.Nodes;
using Answer = (Stadion.Client.Body Body, Stadion.Client.Endpoint Endpoint);

namespace Stadion.Client;

/// <summary>One call of the match service. Every request is safe to repeat, so a call only has to combine what its clusters say.</summary>
internal sealed class MatchCall(string method, JsonObject request, CallContext context)
{
    /// <summary>A match is not called ended or unknown while a cluster that may have it has not said so.</summary>
    private static readonly Type[] Precedence =
    [
        typeof(OutcomeUnknownException),
        typeof(OverloadedException),
        typeof(UnavailableException),
        typeof(NotAuthorizedException),
        typeof(ServerEndedException),
        typeof(InvalidRequestException),
    ];

    private readonly double deadline = Clock.NowMs + context.TimeoutMs;
    /// <summary>The endpoints that are worth another attempt.</summary>
    private readonly List<Endpoint> open = [.. context.Endpoints];
    private readonly Dictionary<Endpoint, AllocatorException> errors = [];
    private readonly List<Answer> answers = [];
    private bool isDone;
    /// <summary>For a confirmation: the server with the highest generation in any cluster.</summary>
    private Body? current;

    private enum Rank { Unknown, Ended, Running }

    /// <summary>Only one cluster can have the match.</summary>
    public bool IsExact { get; init; }

    /// <summary>False if the caller has other clusters to go on with.</summary>
    public bool RetriesUnavailable { get; init; } = true;

    /// <summary>For the lookup before a confirmation. It gets each response as it arrives.</summary>
    private EarlyConfirmation? Early { get; init; }

    private bool IsWrite => method is "confirm" or "end" or "join";

    public bool AsksAll => !IsExact && !context.SameCluster && context.Endpoints.Count > 1;

    /// <summary>An end by ID excuses no outage, because the server that it has ended may be a second one, without the players.</summary>
    private bool NeedsEvery => AsksAll && method == "end" && string.IsNullOrEmpty((string?)request["region"]);

    /// <summary>A replacement may run beside a lost server in another cluster, so the highest generation wins.</summary>
    private Answer Best => answers.MaxBy(each => (RankOf(each.Body), each.Body.Generation, Body.Time(each.Body.StartedAt)));

    /// <summary>Except for an end, it succeeds without an unreachable cluster, unless that is known to have the match. Own is the server that this client got for the ID.</summary>
    public async Task<Answer> RunAsync(KnownServer? own = null)
    {
        var known = method == "confirm" && AsksAll ? await ResolveAsync().ConfigureAwait(false) : [];
        try
        {
            await AskClustersAsync().ConfigureAwait(false);
        }
        catch (AllocatorException error) when (own is not null && IsShared(error))
        {
            // The refusal may be that of a leaked server.
            await AskAtHomeAsync(own).ConfigureAwait(false);
            throw;
        }
        var isReplaced = (current ?? Best.Body).Generation >= Home.Replacement;
        if (own is not null && !isReplaced && (method != "get" || own.FollowsFailover)) known.Add(own);
        foreach (var server in known)
            if (!answers.Exists(each => each.Body.GameServerName == server.Name)) await AskAtHomeAsync(server).ConfigureAwait(false);
        if (method is "get" or "resolve" && AsksAll) RefuseTie();
        return Best;
    }

    /// <summary>Nothing shows which of two servers with the highest generation has the players.</summary>
    private void RefuseTie()
    {
        static Body.ServerBody[] ServersOf(Body body) =>
            body.Servers ?? [new(body.State?.ToString(), body.GameServerName, body.MatchUid, body.Generation, body.Nonce)];
        var running = answers.SelectMany(each => ServersOf(each.Body)).Where(each => each.State is "Running" or "Loading");
        var highest = running.GroupBy(each => each.Generation).MaxBy(each => each.Key) ?? Enumerable.Empty<Body.ServerBody>();
        // Several URLs may lead to one server.
        var names = highest.DistinctBy(each => each.MatchUid).Select(each => each.GameServerName).Order(StringComparer.Ordinal).ToList();
        if (names.Count > 1)
            throw new InvalidRequestException($"the match runs on game servers {string.Join(" and ", names)}: name one, or end the other") { Reason = "INVALID_REQUEST" };
    }

    /// <summary>Asks only the cluster of a known server. Throws if that is unreachable.</summary>
    private async Task AskAtHomeAsync(KnownServer server)
    {
        var (fields, hasRegion) = (request.DeepClone().AsObject(), !string.IsNullOrEmpty(server.Region));
        if (hasRegion) fields["region"] = server.Region;
        var endpoints = hasRegion || context.SameCluster ? context.Endpoints : [server.Endpoint];
        var rest = context with { Endpoints = endpoints, SameCluster = true, TimeoutMs = deadline - Clock.NowMs };
        try
        {
            answers.Add(await new MatchCall(method, fields, rest) { current = current }.RunAsync().ConfigureAwait(false));
        }
        catch (AllocatorException error) when (!IsOutage(error))
        {
            // The match is no longer there, or its server is shared.
        }
    }

    /// <summary>A request that names its server marks no other as replaced.</summary>
    private Task<object> ConfirmServerAsync(Body.ServerBody server, Endpoint endpoint)
    {
        var fields = request.DeepClone().AsObject();
        (fields["gameServerName"], fields["matchUid"]) = (server.GameServerName, server.MatchUid);
        return new MatchCall("confirm", fields, context).AskAsync(endpoint, Clock.NowMs + Call.FirstAttemptMs);
    }

    /// <summary>Separate clusters do not know each other's servers. Without the highest generation, each confirms its own.</summary>
    private async Task<List<KnownServer>> ResolveAsync()
    {
        var brief = context with { TimeoutMs = Math.Min(context.TimeoutMs / 2, 2 * Call.FirstAttemptMs) };
        using var early = new EarlyConfirmation(context.TimeoutMs, ConfirmServerAsync);
        var lookup = new MatchCall("resolve", request, brief) { RetriesUnavailable = false, Early = early };
        try
        {
            await lookup.AskClustersAsync().ConfigureAwait(false);
            var (best, _) = lookup.Best;
            if (IsFound(best)) current = best;
            var highest = lookup.answers.Where(each => IsFound(each.Body) && each.Body.Generation == best.Generation);
            // An ended match has a nonce if its call returned it after a failover. It outranks the servers that the call has leaked.
            var over = lookup.answers.SelectMany(each => each.Body.Servers ?? []).Where(each => each.State == "Ended" && !string.IsNullOrEmpty(each.Nonce)).Select(each => each.Nonce);
            if (current is not null && highest.All(each => over.Contains(each.Body.Nonce))) current = current with { Generation = current.Generation + 1 };
            return [.. highest.Select(each => new KnownServer(each.Body.GameServerName, each.Endpoint))];
        }
        catch (AllocatorException)
        {
            return [];
        }
    }

    /// <summary>Throws unless it has an answer.</summary>
    private async Task AskClustersAsync()
    {
        // An end starts no further round once it has found its match, because a rematch may take the ID meanwhile.
        for (var round = 0; open.Count > 0 && !isDone; round++)
        {
            var lastErrors = open.Select(errors.GetValueOrDefault);
            if (round > 0 && !await context.Budget.PauseAsync(round, lastErrors, deadline, context.Cancellation).ConfigureAwait(false)) break;
            foreach (var endpoint in context.Endpoints) _ = endpoint.RecheckAsync();
            var groups = Groups().ToList();
            foreach (var group in groups.TakeWhile(_ => !isDone || NeedsEvery))
            {
                var remainingMs = Math.Max(1, deadline - Clock.NowMs);
                var isLastChance = group == groups[^1] && group.Length == 1 && round > 0;
                var limitMs = isLastChance ? remainingMs : Math.Min(remainingMs / 2, Call.FirstAttemptMs * Math.Pow(2, round));
                var outcomes = await Task.WhenAll(group.Select(each => AttemptAsync(each, limitMs, round))).ConfigureAwait(false);
                foreach (var (endpoint, outcome) in group.Zip(outcomes)) Note(endpoint, outcome);
            }
        }
        var silent = string.Join(" or ", errors.Where(each => IsOutage(each.Value)).Select(each => each.Key.Url));
        if (NeedsEvery && silent != "" && answers.Count > 0 && RankOf(Best.Body) > Rank.Unknown)
        {
            var message = $"the match has ended on game server {Best.Body.GameServerName}, but may still run at {silent}, which could not be asked";
            throw new UnavailableException($"{message}: repeat the call, or pass the allocation's result") { Reason = "UNAVAILABLE" };
        }
        // A cluster that refuses a write would refuse every later one too, so the caller must learn of it.
        var failures = errors.Values.Where(each =>
            !isDone || (AsksAll && IsWrite && !IsOutage(each) && each is not ServerEndedException && each.Reason != "UNSUPPORTED"));
        var doubt = DoubtAmong(failures);
        if (answers.Count > 0 && doubt is null) return;
        throw doubt ?? errors.Values.FirstOrDefault(each => each is MatchNotFoundException) ?? errors.Values.First();
    }

    /// <summary>The endpoints of a group are asked at once.</summary>
    private IEnumerable<Endpoint[]> Groups() => AsksAll
        ? open.GroupBy(each => each.IsSkipped).OrderBy(group => group.Key).Select(group => group.ToArray())
        : open.OrderBy(each => each.IsDown).Chunk(1);

    private async Task<object> AttemptAsync(Endpoint endpoint, double limitMs, int round)
    {
        var (started, wasDown) = (Clock.NowMs, endpoint.IsDown);
        var outcome = await AskAsync(endpoint, started + limitMs).ConfigureAwait(false);
        var isQuick = Clock.NowMs - started < limitMs / 2;
        // A player may be waiting for a get, so it is not repeated after a timeout.
        var waitsAgain = !isQuick && !endpoint.IsSilent && method != "get";
        // One failure must not let another cluster's leaked server pass for the current one, or leave a cluster out of a list.
        var asksTwice = AsksAll ? isQuick || waitsAgain : isQuick && !wasDown && !RetriesUnavailable;
        if (asksTwice && round == 0 && IsOutage(outcome))
        {
            var second = await AskAsync(endpoint, Clock.NowMs + limitMs / 2).ConfigureAwait(false);
            if (!(outcome is OutcomeUnknownException && IsOutage(second))) outcome = second;
        }
        if (IsUnreachable(outcome) && context.TimeoutMs >= Call.FairTimeoutMs)
        {
            endpoint.MarkDown(started);
            if (AsksAll && (wasDown || (waitsAgain && limitMs >= Call.DistantMs))) endpoint.IsSilent = endpoint.IsDown;
        }
        if (outcome is Body body) Early?.Add(body, endpoint);
        return outcome;
    }

    /// <summary>Throws an error that no other endpoint can change.</summary>
    private void Note(Endpoint endpoint, object outcome)
    {
        if (outcome is Body body)
        {
            context.Budget.Earn();
            answers.Add((body, endpoint));
            isDone = AsksAll ? IsFound(Best.Body) : context.SameCluster || RankOf(body) > Rank.Unknown;
            errors.Remove(endpoint);
            open.Remove(endpoint);
            return;
        }
        var error = (AllocatorException)outcome;
        if (IsShared(error) && !NeedsEvery) throw error;
        if (error is ServerEndedException ? context.SameCluster || IsExact : context.SameCluster && error is MatchNotFoundException) throw error;
        if (!(RetriesUnavailable ? IsOutage(error) : error is OverloadedException)) open.Remove(endpoint);
        if (!open.Contains(endpoint) || errors.GetValueOrDefault(endpoint) is not OutcomeUnknownException) errors[endpoint] = error;
    }

    /// <summary>One attempt at one endpoint. Returns a Body or an AllocatorException.</summary>
    public async Task<object> AskAsync(Endpoint endpoint, double end)
    {
        var (feature, effect) = method switch
        {
            "join" => ("match-join", "cannot join matches"),
            "check" => ("match-check", "cannot report ended matches"),
            _ => ("matches", "cannot find matches"),
        };
        AllocatorException? Refusal() => endpoint.Has(feature) ? null : Call.Unsupported(endpoint, feature, effect);
        if ((endpoint.IsDown || !endpoint.Has(feature))
            && (await endpoint.ProbeAsync(end - Clock.NowMs, context.Cancellation).ConfigureAwait(false) ?? Refusal()) is { } unusable)
            return unusable;
        var fields = request.DeepClone();
        if (current?.Generation > 0) (fields["generation"], fields["nonce"]) = (current.Generation, current.Nonce ?? "");
        var json = fields.ToJsonString();
        for (var isRepeat = false; ; isRepeat = true)
        {
            try
            {
                var response = await endpoint.SendAsync(new(end - Clock.NowMs, $"/matches/{method}", json), context.Cancellation).ConfigureAwait(false);
                var body = method == "check" ? response.AsCheck() : response.Body;
                if (response.Status == 200) return IsAnswer(body) ? body! : Failure("unexpected response: HTTP 200", IsWrite);
                var error = Refusal() ?? response.ToError(endpoint.Url);
                return error is OutcomeUnknownException && !IsWrite ? Failure($"unexpected response: HTTP {response.Status}", false) : error;
            }
            catch (TransportException error)
            {
                // The connection may have been stale. A join repeats by itself, because it must know of every request that was lost.
                if (!error.IsCut || isRepeat || method == "join") return Failure(error.Message, IsWrite && (isRepeat || error.WasConnected));
            }
        }

        AllocatorException Failure(string message, bool mayHaveWritten) => AllocatorException.ForLostResponse(message, endpoint.Url, mayHaveWritten);
    }

    /// <summary>Without this field, a response with the status 200 is not the allocator's.</summary>
    private bool IsAnswer(Body? body) => method switch
    {
        "get" or "resolve" => body?.State is not null,
        "list" => body?.Matches is not null,
        "end" => body?.Result is not null,
        "check" => body?.Check?.Ended is not null,
        _ => body?.GameServerName is { Length: > 0 },
    };

    private static Rank RankOf(Body body) => body switch
    {
        { Result: EndResult.NotFound } => Rank.Unknown,
        { State: MatchState.Ended } or { Result: EndResult.AlreadyEnded } => Rank.Ended,
        _ => Rank.Running,
    };

    /// <summary>Whether it stands without the clusters that are unreachable. After a crash, the match may go on in one of them.</summary>
    private static bool IsFound(Body body) =>
        RankOf(body) == Rank.Running || body is { Result: EndResult.AlreadyEnded, EndReason: "MatchEnded" or "Completed" };

    private static bool IsShared(AllocatorException error) => error.Reason == "SERVER_SHARED";

    /// <summary>The error that keeps a match from being called unknown.</summary>
    public static AllocatorException? DoubtAmong(IEnumerable<AllocatorException> errors) =>
        Precedence.SelectMany(kind => errors.Where(kind.IsInstanceOfType)).FirstOrDefault(each => each.Reason != "UNKNOWN_REGION");

    /// <summary>With a reason, the allocator has responded, and the failure is behind it.</summary>
    public static bool IsUnreachable(object outcome) => outcome is UnavailableException { Reason: null } or OutcomeUnknownException { Reason: null };

    public static bool IsOutage(object outcome) => outcome is UnavailableException or OutcomeUnknownException or OverloadedException;
}

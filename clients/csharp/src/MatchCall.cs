using System.Text.Json.Nodes;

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

    /// <summary>For a confirmation: the server with the highest generation in any cluster.</summary>
    private Body? current;

    private enum Rank { Unknown, Ended, Running }

    /// <summary>Only one cluster can have the match.</summary>
    public bool IsExact { get; init; }

    /// <summary>False if the caller has other clusters to go on with.</summary>
    public bool RetriesUnavailable { get; init; } = true;

    private bool IsWrite => method is "confirm" or "end";

    public async Task<(Body Body, Endpoint Endpoint)> RunAsync()
    {
        var (endpoints, sameCluster, budget, timeoutMs, cancellation) = context;
        var deadline = Clock.NowMs + timeoutMs;
        var open = endpoints.ToList();
        var errors = new Dictionary<Endpoint, AllocatorException>();
        (Body Body, Endpoint Endpoint)? best = null;
        bool IsFound() => best is { } answer && RankOf(answer.Body) == Rank.Running;
        bool IsDone() => IsFound() && !IsWrite;
        if (method == "confirm" && !sameCluster && !IsExact && open.Count > 1) current = await ResolveAsync().ConfigureAwait(false);
        // One failure must not let another cluster's leaked server pass for the current one, or leave a cluster out of a list.
        var asksTwice = !RetriesUnavailable || (!IsWrite && !IsExact && !sameCluster && open.Count > 1);
        for (var round = 0; open.Count > 0 && !IsDone(); round++)
        {
            if (round > 0 && !await budget.PauseAsync(round, open.Select(errors.GetValueOrDefault), deadline, cancellation).ConfigureAwait(false)) break;
            foreach (var endpoint in endpoints) _ = endpoint.RecheckAsync();
            var queue = open.OrderBy(each => each.IsDown).ToList();
            foreach (var endpoint in queue.Where(each => !(IsDone() && each.IsDown)))
            {
                var started = Clock.NowMs;
                var remainingMs = Math.Max(1, deadline - started);
                var limitMs = endpoint == queue[^1] && round > 0 ? remainingMs : Math.Min(remainingMs / 2, Call.FirstAttemptMs * Math.Pow(2, round));
                var outcome = await AskAsync(endpoint, started + limitMs).ConfigureAwait(false);
                if (asksTwice && !endpoint.IsDown && outcome is UnavailableException or OverloadedException && Clock.NowMs - started < limitMs / 2)
                    outcome = await AskAsync(endpoint, started + limitMs).ConfigureAwait(false);
                if (outcome is Body body)
                {
                    budget.Earn();
                    if (sameCluster || (IsExact && RankOf(body) > Rank.Unknown)) return (body, endpoint);
                    if (best is not { } other || IsBetter(body, other.Body)) best = (body, endpoint);
                    errors.Remove(endpoint);
                    open.Remove(endpoint);
                    continue;
                }
                var error = (AllocatorException)outcome;
                if (error is ServerEndedException ? sameCluster || IsExact : sameCluster && error is MatchNotFoundException) throw error;
                var hasFailed = error is UnavailableException or OutcomeUnknownException;
                // With a reason, the allocator has responded, and the failure is behind it.
                if (hasFailed && error.Reason is null && timeoutMs >= Call.FairTimeoutMs) endpoint.MarkDown(started);
                if (hasFailed ? !RetriesUnavailable : error is not OverloadedException) open.Remove(endpoint);
                if (!open.Contains(endpoint) || errors.GetValueOrDefault(endpoint) is not OutcomeUnknownException) errors[endpoint] = error;
            }
        }
        var failures = errors.Values.Where(each => !(IsFound() && (each is ServerEndedException || each.Reason == "UNSUPPORTED")));
        var doubt = Precedence.SelectMany(kind => failures.Where(kind.IsInstanceOfType)).FirstOrDefault(each => each.Reason != "UNKNOWN_REGION");
        if (best is { } found && (IsDone() || doubt is null)) return found;
        throw doubt ?? errors.Values.FirstOrDefault(each => each is MatchNotFoundException) ?? errors.Values.First();
    }

    /// <summary>Separate clusters do not know each other's servers. Without the highest generation, each confirms its own.</summary>
    private async Task<Body?> ResolveAsync()
    {
        try
        {
            var brief = context with { TimeoutMs = Math.Min(context.TimeoutMs / 3, Call.FirstAttemptMs) };
            return (await new MatchCall("resolve", request, brief) { RetriesUnavailable = false }.RunAsync().ConfigureAwait(false)).Body;
        }
        catch (AllocatorException)
        {
            return null;
        }
    }

    /// <summary>Returns a Body or an AllocatorException.</summary>
    private async Task<object> AskAsync(Endpoint endpoint, double end)
    {
        AllocatorException? Refusal() => endpoint.Has("matches") ? null : Call.Unsupported(endpoint, "matches", "cannot find matches");
        if ((endpoint.IsDown || !endpoint.Has("matches"))
            && (await endpoint.ProbeAsync(end - Clock.NowMs, context.Cancellation).ConfigureAwait(false) ?? Refusal()) is { } unusable)
            return unusable;
        var fields = request.DeepClone();
        if (current?.Generation > 0 && endpoint.Has("current-server")) (fields["generation"], fields["nonce"]) = (current.Generation, current.Nonce ?? "");
        var json = fields.ToJsonString();
        for (var isRepeat = false; ; isRepeat = true)
        {
            try
            {
                var response = await endpoint.SendAsync(new(end - Clock.NowMs, $"/matches/{method}", json), context.Cancellation).ConfigureAwait(false);
                if (response.Status == 200) return IsAnswer(response.Body) ? response.Body! : Failure("unexpected response: HTTP 200", IsWrite);
                var error = Refusal() ?? response.ToError(endpoint.Url);
                return error is OutcomeUnknownException && !IsWrite ? Failure($"unexpected response: HTTP {response.Status}", false) : error;
            }
            catch (TransportException error)
            {
                // The connection may have been stale.
                if (!error.IsCut || isRepeat) return Failure(error.Message, IsWrite && (isRepeat || error.WasConnected));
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
        _ => body?.GameServerName is { Length: > 0 },
    };

    private static Rank RankOf(Body body) => body switch
    {
        { Result: EndResult.NotFound } => Rank.Unknown,
        { State: MatchState.Ended } or { Result: EndResult.AlreadyEnded } => Rank.Ended,
        _ => Rank.Running,
    };

    /// <summary>A replacement may run beside a lost server in another cluster, so the highest generation wins.</summary>
    private static bool IsBetter(Body a, Body b) =>
        (RankOf(a), a.Generation, Body.Time(a.StartedAt)).CompareTo((RankOf(b), b.Generation, Body.Time(b.StartedAt))) > 0;
}

using System.Text.Json.Nodes;
using static Stadion.Client.RetryBudget;

namespace Stadion.Client;

/// <summary>With SameCluster, every endpoint leads to the same cluster.</summary>
internal sealed record CallContext(IReadOnlyList<Endpoint> Endpoints, bool SameCluster, RetryBudget Budget, double TimeoutMs, CancellationToken Cancellation);

/// <summary>Where a match has a server, or may have one, and under which key.</summary>
internal sealed record Trail(IReadOnlyList<Endpoint> Endpoints, string Key, bool IsUnknown, KnownServer? Server = null);

/// <summary>A server that may have a match's players. With FollowsFailover, the call that took it may have leaked another.</summary>
internal sealed record KnownServer(string? Name, Endpoint Endpoint, string? Region = null, bool FollowsFailover = false);

internal sealed record Result(Body Body, Endpoint Endpoint, string Key);

/// <summary>
/// Owns one allocation's attempts: which endpoint gets the next, for how long, and when to give up.
/// It remembers each attempt that may have taken a server, until that cluster gives a definite response for the key.
/// If it runs out of endpoints or time meanwhile, it throws OutcomeUnknownException, and Trail tells a repeat where to look.
/// </summary>
internal sealed class Call(Plan plan, CallContext context, Trail? trail = null)
{
    public const double FirstAttemptMs = 2000;
    /// <summary>A first request to a distant cluster can take this long, because it needs a new connection.</summary>
    public const double DistantMs = 1500;
    /// <summary>A call with less time may fail at a healthy endpoint, so it does not make other calls avoid one.</summary>
    public const double FairTimeoutMs = 500;
    /// <summary>The allocator tries this many servers for a request with a load time.</summary>
    public const int MaxLoads = 3;
    /// <summary>With less time, another cluster's server would only be left loading.</summary>
    private const double MinLoadMs = 1000;
    /// <summary>Left for the allocation after a wait.</summary>
    private const double AfterWaitMs = 500;
    private const double MaxWaitSeconds = 50;
    private const double MaxTurnSeconds = 8;
    /// <summary>When endpoints fail in different ways, the caller gets the first of these.</summary>
    private static readonly Type[] Precedence =
        [typeof(NoServerException), typeof(OverloadedException), typeof(UnavailableException), typeof(InvalidRequestException), typeof(NotAuthorizedException)];

    private readonly double deadline = Clock.NowMs + context.TimeoutMs;
    /// <summary>The endpoints that are worth another attempt.</summary>
    private readonly List<Endpoint> open = [.. (trail?.Endpoints ?? []).Union(context.Endpoints)];
    /// <summary>
    /// These come first even while they are down, because another cluster would give the match a second server.
    /// That does not hold once the players have lost the server that an earlier call returned.
    /// </summary>
    private readonly IReadOnlyList<Endpoint> earlier =
        trail is null || context.SameCluster || (plan.Replaces.Count > 0 && !trail.IsUnknown) ? [] : trail.Endpoints;
    private readonly Dictionary<Endpoint, AllocatorException> errors = [];
    /// <summary>Where a server may have been allocated: at an endpoint, or in a named cluster behind one.</summary>
    private readonly List<(object Place, AllocatorException Error, Endpoint Endpoint, string Key)> unknown = [];
    private readonly Home home = new(plan, context);
    private readonly CallKey key = new(plan, trail?.Key ?? plan.Key);
    /// <summary>Tells a server that this call has leaked from one that an earlier call gave to players.</summary>
    private readonly long nonce = Random.Shared.NextInt64();
    private double waitEnd = Clock.NowMs + plan.WaitMs;
    private int round;
    private bool hasNextCluster;
    private bool wasOverloaded;

    /// <summary>After a failure or a cancellation: where a repeat must look first.</summary>
    public Trail? Trail => unknown.Count == 0 ? null : new([.. unknown.Select(each => each.Endpoint)], unknown[^1].Key, IsUnknown: true);

    private double RemainingMs => deadline - Clock.NowMs;

    public async Task<Result> RunAsync()
    {
        await home.FindAsync(open, earlier.Count > 0 && trail?.IsUnknown == false ? earlier[0] : null).ConfigureAwait(false);
        if (home.Endpoint is not null && open.Remove(home.Endpoint)) open.Insert(0, home.Endpoint);
        open.RemoveAll(home.Superseded.Contains);
        for (; open.Count > 0; round++)
        {
            if (round > 0 && !await PauseAsync().ConfigureAwait(false)) break;
            if (await TryEndpointsAsync().ConfigureAwait(false) is not { } result) continue;
            context.Budget.Earn();
            await ReportDeliveryAsync(result.Body, result.Endpoint).ConfigureAwait(false);
            return result;
        }
        // A failed load is reported first, because it says more than another cluster's shortage.
        var ranked = Precedence.SelectMany(kind => errors.Values.Where(kind.IsInstanceOfType)).OrderBy(each => each.Reason != "LOAD_TIMEOUT");
        var first = unknown.Select(each => each.Error).Concat(ranked).FirstOrDefault();
        throw SilentHome(first) ?? first ?? new UnavailableException("the deadline passed before any attempt");
    }

    /// <summary>Takes the place of a "no server" for a returning player, if a cluster that may have the match has not responded.</summary>
    private UnavailableException? SilentHome(AllocatorException? error)
    {
        const string Message = "the match may be in a cluster that is unavailable";
        if (error is not NoServerException || error.Reason == "LOAD_TIMEOUT") return null;
        if (error.Reason == "UNAVAILABLE")
            return new(Message) { Reason = error.Reason, Endpoint = error.Endpoint, Cluster = error.Cluster, RetryAfter = error.RetryAfter };
        var onlyRejoins = IsSearch && !plan.IsMultiCluster && plan.ReadyBody is null;
        var silent = context.Endpoints.FirstOrDefault(each =>
            (home.Endpoint is null ? onlyRejoins : each == home.Endpoint && plan.Replaces.Count == 0)
            && errors.GetValueOrDefault(each) is null or UnavailableException or OverloadedException);
        return silent is null ? null : new(Message) { Reason = "UNAVAILABLE", Endpoint = silent.Url };
    }

    private bool StaysAt(Endpoint endpoint) =>
        endpoint == home.Endpoint && Clock.NowMs < home.StaysUntil && open.Contains(endpoint) && errors.GetValueOrDefault(endpoint) is not NoServerException;

    /// <summary>The call names a match that any of several clusters may have.</summary>
    private bool IsSearch => plan.NamesMatch && !context.SameCluster && context.Endpoints.Count > 1;

    /// <summary>Another cluster's "no server" says nothing about a match that runs in this one.</summary>
    private bool MayHaveMatch(Endpoint endpoint) =>
        IsSearch && context.TimeoutMs - RemainingMs < Math.Min(Endpoint.LongOutageMs, context.TimeoutMs / 3)
        && errors.GetValueOrDefault(endpoint) is not NoServerException && !endpoint.IsInLongOutage;

    /// <summary>After a failover, tells the allocator which of the match's servers the players get.</summary>
    private async Task ReportDeliveryAsync(Body body, Endpoint endpoint)
    {
        Resolve(endpoint);
        if (!plan.IsMatch || plan.IsDryRun || plan.Confirms is not null || unknown.Count == 0 || !endpoint.HasKeys) return;
        var mark = Json.Object(
            ("namespace", JsonNode.Parse(plan.Body)!["namespace"]!.DeepClone()),
            ("matchId", body.Metadata?.Annotations?.GetValueOrDefault("match")),
            ("gameServerName", body.GameServerName),
            ("matchUid", body.Metadata?.Annotations?.GetValueOrDefault("stadion.dev/match-id")),
            ("generation", Home.Replacement * plan.Replaces.Count + 1));
        try
        {
            var exchange = new Exchange(Math.Clamp(RemainingMs, 1, FirstAttemptMs / 2), "/matches/mark", mark.ToJsonString());
            await endpoint.SendAsync(exchange, context.Cancellation).ConfigureAwait(false);
        }
        catch (TransportException)
        {
            // A confirmation then keeps all of the match's servers.
        }
    }

    private async Task<Result?> TryEndpointsAsync()
    {
        if (context.Endpoints.Count > 1)
            foreach (var endpoint in context.Endpoints) _ = endpoint.RecheckAsync();
        bool IsAvoided(Endpoint each) => each.IsDown && !StaysAt(each) && !(round == 0 && earlier.Contains(each));
        var queue = open.OrderBy(IsAvoided).ToList();
        var hasResponse = false;
        foreach (var endpoint in queue)
        {
            if (RemainingMs <= 0 || (hasResponse && IsAvoided(endpoint) && endpoint.FailedRecently && !MayHaveMatch(endpoint))) continue;
            var (started, next) = (Clock.NowMs, queue.ElementAtOrDefault(queue.IndexOf(endpoint) + 1));
            hasNextCluster = !context.SameCluster && !StaysAt(endpoint) && next?.IsDown == false;
            var outcome = await PrepareAsync(endpoint, next is null).ConfigureAwait(false)
                ?? await AttemptAsync(endpoint, next is null).ConfigureAwait(false);
            if (outcome is Body or NoServerException) endpoint.MarkUp();
            if (outcome is not AllocatorException error) return new((Body)outcome, endpoint, key.Value);
            if (error is UnavailableException or OutcomeUnknownException && error.Cluster is null) MarkDown(endpoint, started);
            Record(endpoint, error);
            hasResponse |= error is NoServerException or OverloadedException;
            // The allocator has asked the other clusters, and asking them again would only delay the wait.
            var waitsHere = round == 0 && plan.IsMultiCluster && CanWaitAt(endpoint);
            if (waitsHere || StaysAt(endpoint) || (error is NoServerException && context.SameCluster)) break;
        }
        Prune();
        return null;
    }

    /// <summary>Throws an error that no other endpoint can change.</summary>
    private void Record(Endpoint endpoint, AllocatorException error)
    {
        // A match that has a server must not get another from the next cluster.
        if (error is ServerEndedException || error.Reason == "KEY_REUSED") throw error;
        errors[endpoint] = error;
        if (!hasNextCluster) wasOverloaded = error is OverloadedException;
        if (error is InvalidRequestException or NotAuthorizedException) open.Remove(endpoint);
        // Waiting would only use up more servers of a build that does not load.
        if (error.Reason == "LOAD_TIMEOUT") EndWait(endpoint);
    }

    /// <summary>After a "no server" and the wait, only the other clusters that may still give a server stay open.</summary>
    private void Prune()
    {
        if (!errors.Values.Any(each => each is NoServerException) || Clock.NowMs < waitEnd) return;
        open.RemoveAll(each => context.SameCluster
            || !(MayHaveMatch(each) || unknown.Exists(it => it.Place == each) || errors.GetValueOrDefault(each) is OverloadedException));
    }

    /// <summary>Makes sure that the endpoint responds, if that is in doubt, and that it supports the request.</summary>
    private async Task<AllocatorException?> PrepareAsync(Endpoint endpoint, bool isLast)
    {
        // A repeated probe leaves time for the other endpoints, which may have recovered.
        var leavesTime = round > 0 && open.Count > 1 && RemainingMs >= 2 * DistantMs;
        var isLastChance = isLast && !IsSearch && !leavesTime;
        // During a load, a silent endpoint looks like one that works.
        if ((endpoint.IsDown || !endpoint.HasKeys || !plan.Needs.All(endpoint.Has) || plan.LoadMs > 0)
            && await endpoint.ProbeAsync(LimitMs(RemainingMs, isLastChance), context.Cancellation).ConfigureAwait(false) is { } error)
            return error;
        var missing = plan.Needs.FirstOrDefault(feature => !endpoint.Has(feature));
        return missing is null ? null : Unsupported(endpoint, missing, "would ignore that part of the request");
    }

    /// <summary>Returns a Body or an AllocatorException.</summary>
    private async Task<object> AttemptAsync(Endpoint endpoint, bool isLast)
    {
        for (var hasRepeated = false; ;)
        {
            var (hasKeys, canExclude, waitSeconds) = (endpoint.HasKeys, endpoint.CanExclude, WaitSeconds(endpoint));
            var waitMs = waitSeconds * 1000.0;
            var heldMs = Math.Min(waitMs + MaxLoads * plan.LoadMs, RemainingMs);
            var limitMs = hasKeys ? heldMs + LimitMs(RemainingMs - heldMs, isLast) : RemainingMs;
            var started = Clock.NowMs;
            var outcome = await PostAsync(endpoint, hasKeys, canExclude, waitSeconds, limitMs).ConfigureAwait(false);
            var elapsedMs = Clock.NowMs - started;
            switch (outcome)
            {
                // After a claim has timed out, its key can get another server.
                case Body body when plan.Confirms is not null && plan.Confirms != body.GameServerName:
                    return new ServerEndedException("the server has ended") { Endpoint = endpoint.Url };
                case Body body:
                    if (!body.Ended && !plan.Replaces.Contains(body.GameServerName)) return body;
                    Resolve(endpoint);
                    if (!key.PassServer(body.GameServerName)) return Unsupported(endpoint, "exclude", "chose the server that the request replaces");
                    if (RemainingMs <= 0) return new NoServerException("the match's server has ended") { Endpoint = endpoint.Url };
                    continue;
                case NoServerException error:
                    // A lost attempt leaves the key stuck in an empty cluster. Otherwise, another call for the match holds it there.
                    if (Resolve(endpoint) && error.Cluster is not null && error.Reason != "LOAD_TIMEOUT" && RemainingMs >= MinRetryMs)
                    {
                        key.Avoid(error.Cluster);
                        continue;
                    }
                    // The allocator ends a wait early only if waiting cannot help.
                    if (endpoint.CanWait && elapsedMs < waitMs / 2) EndWait(endpoint);
                    return error;
                case OutcomeUnknownException error when !hasKeys:
                    MarkDown(endpoint, started);
                    throw error;
                case OutcomeUnknownException error when plan.LoadMs > 0 && RemainingMs < MinLoadMs:
                    MarkUnknown(endpoint, error, endpoint);
                    throw error;
                case OutcomeUnknownException { Cluster: { } cluster } error when !plan.IsWorld:
                    // The key is stuck in a cluster that does not respond. Another key can go elsewhere, except for a world.
                    MarkUnknown(endpoint, error, cluster);
                    if (!key.Avoid(cluster) || RemainingMs < MinRetryMs) return error;
                    continue;
                case OutcomeUnknownException error:
                    if (!plan.IsDryRun) MarkUnknown(endpoint, error, endpoint);
                    // Only this cluster knows the key, so it gets a second chance unless it was slow.
                    if (hasRepeated || elapsedMs > waitMs + (limitMs - waitMs) / 2 || RemainingMs <= 0)
                        return plan.IsDryRun ? new UnavailableException(error.Message) : error;
                    hasRepeated = true;
                    continue;
                default:
                    return outcome;
            }
        }
    }

    private async Task<object> PostAsync(Endpoint endpoint, bool hasKeys, bool canExclude, int waitSeconds, double limitMs)
    {
        var body = JsonNode.Parse((key.IsReadyOnly ? plan.ReadyBody : null) ?? plan.Body)!;
        if (plan.Replaces.Count > 0 && canExclude) body["excludeServers"] = Json.ToNode(plan.Replaces);
        if (hasKeys) body["idempotencyKey"] = key.Value;
        if (waitSeconds > 0) body["waitSeconds"] = waitSeconds;
        if (plan.Confirms is not null) body["confirm"] = true;
        var path = $"{Exchange.AllocationPath}?fieldValidation=Strict{(plan.IsDryRun ? "&dryRun=All" : "")}";
        try
        {
            var exchange = new Exchange(limitMs, path, body.ToJsonString(), CallHeader(waitSeconds));
            var response = await endpoint.SendAsync(exchange, context.Cancellation).ConfigureAwait(false);
            return response.HasServer ? response.Body : response.ToError(endpoint.Url);
        }
        catch (TransportException error)
        {
            return AllocatorException.ForLostResponse(error.Message, endpoint.Url, error.WasConnected);
        }
        catch (OperationCanceledException error) when (error.InnerException is TransportException { WasConnected: true })
        {
            MarkUnknown(endpoint, new OutcomeUnknownException(error.Message), endpoint);
            throw;
        }
    }

    /// <summary>Lets the allocator count the call once, and only when it has ended.</summary>
    private string CallHeader(int waitSeconds)
    {
        var ageMs = (long)Math.Max(0, context.TimeoutMs - RemainingMs);
        var id = $"{Plan.Digest(plan.Identity)};age={ageMs}";
        if (plan.IsMatch) id += plan.Confirms is null ? $";nonce={nonce:x}" : $";server={plan.Confirms}";
        if (plan.IsMatch && unknown.Count > 0) id += $";retry={ageMs + 1}";
        if (hasNextCluster) return $"{id};next=url";
        var waitsLater = Clock.NowMs + waitSeconds * 1000 < Math.Min(waitEnd, deadline - AfterWaitMs - plan.LoadMs - 1000);
        return id + (waitsLater ? ";next=wait" : "") + (wasOverloaded ? ";after=overload" : "");
    }

    /// <summary>How long an endpoint may stay silent. It leaves time for the next endpoint, or for one repeat on a new connection.</summary>
    private double LimitMs(double availableMs, bool isLast)
    {
        var share = Math.Min(availableMs / 2, FirstAttemptMs * Math.Pow(2, round));
        if (!isLast) return share;
        // A multi-cluster request always keeps time for a new key.
        if (round > 0 && !plan.IsMultiCluster) return availableMs;
        return Math.Min(availableMs, Math.Max(share, FirstAttemptMs / 2));
    }

    /// <summary>With a choice of places, the call first asks each of them, and then waits in them in turn.</summary>
    private int WaitSeconds(Endpoint endpoint)
    {
        var hasOthers = open.Count > 1;
        if (!IsEmpty(endpoint) && (hasOthers || plan.IsMultiCluster)) return 0;
        var wanted = Math.Ceiling((waitEnd - Clock.NowMs) / 1000);
        var fits = Math.Floor((RemainingMs - AfterWaitMs - plan.LoadMs) / 1000);
        // The allocator divides a multi-cluster wait into turns of its own.
        var longest = plan.IsMultiCluster ? MaxTurnSeconds : Math.Min(Math.Pow(2, round), MaxTurnSeconds);
        var turn = hasOthers ? Math.Min(longest, Math.Ceiling(fits / 2)) : MaxWaitSeconds;
        return (int)Math.Max(0, Math.Min(wanted, Math.Min(fits, turn)));
    }

    private bool IsEmpty(Endpoint endpoint) => !endpoint.IsDown && errors.GetValueOrDefault(endpoint) is NoServerException;

    private bool CanWaitAt(Endpoint endpoint) => endpoint.CanWait && IsEmpty(endpoint) && WaitSeconds(endpoint) > 0;

    private void MarkDown(Endpoint endpoint, double attemptStarted)
    {
        if (context.TimeoutMs >= FairTimeoutMs) endpoint.MarkDown(attemptStarted);
    }

    private void MarkUnknown(Endpoint endpoint, AllocatorException error, object place)
    {
        var index = unknown.FindIndex(each => each.Place.Equals(place));
        if (index < 0) unknown.Add((place, error, endpoint, key.Value));
        else unknown[index] = (place, error, endpoint, key.Value);
    }

    private void EndWait(Endpoint endpoint)
    {
        if (context.SameCluster) waitEnd = 0;
        open.Remove(endpoint);
    }

    /// <summary>A definite response for the key shows that earlier attempts in that cluster hold no server. True if there were any.</summary>
    private bool Resolve(Endpoint endpoint) => unknown.RemoveAll(each => context.SameCluster ? each.Place is Endpoint : each.Place == endpoint) > 0;

    /// <summary>Waits before the next round. Returns false if there is no time for one.</summary>
    private Task<bool> PauseAsync() =>
        open.Any(CanWaitAt) ? Task.FromResult(true) : context.Budget.PauseAsync(round, open.Select(errors.GetValueOrDefault), deadline, context.Cancellation);

    public static InvalidRequestException Unsupported(Endpoint endpoint, string feature, string effect) =>
        new($"the allocator lacks the feature \"{feature}\", and {effect}") { Reason = "UNSUPPORTED", Endpoint = endpoint.Url };
}

namespace Stadion.Client;

/// <summary>Among separate clusters, finds the one that runs the match which a request names, and keeps the call there.</summary>
internal sealed class Home(Plan plan, CallContext context)
{
    /// <summary>Each replacement adds this to a server's generation.</summary>
    public const int Replacement = 2;
    private const double LookupMs = 500;
    private const double PauseMs = 10_000;
    /// <summary>A longer outage may have taken the game with it, so the players then get another.</summary>
    private const double BriefOutageMs = 2000;
    private const int NotRunning = -1;

    /// <summary>Gets the first attempt.</summary>
    public Endpoint? Endpoint { get; private set; }

    /// <summary>Until then, a failure there does not send the call to another cluster.</summary>
    public double StaysUntil { get; private set; }

    /// <summary>A server in these clusters may have players, so a failover must not make it count as leaked.</summary>
    public HashSet<Endpoint> Doubts { get; } = [];

    /// <summary>The last endpoint gave this process the match's server.</summary>
    public async Task FindAsync(List<Endpoint> endpoints, Endpoint? last)
    {
        // A call with less time needs it all for the allocation.
        if (plan.Lookup is null || context.SameCluster || endpoints.Count < 2 || context.TimeoutMs < 4 * LookupMs) return;
        var outageEnd = Clock.NowMs + Math.Min(BriefOutageMs, context.TimeoutMs / 3);
        var found = await Task.WhenAll(endpoints.Select(GenerationAtAsync)).ConfigureAwait(false);
        var highest = found.Max() ?? NotRunning;
        if (last is not null && found[endpoints.IndexOf(last)] is null && highest < Replacement)
        {
            (Endpoint, StaysUntil) = (last, outageEnd);
            Doubts.Add(last);
        }
        else if (highest != NotRunning)
        {
            Endpoint = endpoints[Array.IndexOf(found, highest)];
            // A lower generation is a server that the request replaces.
            if (highest >= Replacement * plan.Replaces.Count) StaysUntil = double.PositiveInfinity;
        }
    }

    /// <summary>Null if the cluster does not say.</summary>
    private async Task<int?> GenerationAtAsync(Endpoint endpoint)
    {
        if (endpoint.HasKeys && !endpoint.Has("current-server")) return NotRunning;
        var (started, isCut) = (Clock.NowMs, false);
        // A missed match would get a second server, so a quick failure is tried once more.
        foreach (var limitMs in new[] { LookupMs, LookupMs / 2 })
        {
            if (started < endpoint.LookupsResumeAt || (endpoint.LookupsResumeAt > 0 && endpoint.IsDown)) break;
            try
            {
                var response = await endpoint.SendAsync(new(limitMs, "/matches/resolve", plan.Lookup), context.Cancellation).ConfigureAwait(false);
                if (response.Status is < 500 and not 429)
                {
                    endpoint.LookupsResumeAt = 0;
                    return response.Body is { State: MatchState.Running } body ? body.Generation : NotRunning;
                }
                isCut = false;
            }
            catch (TransportException failure)
            {
                isCut = failure.IsCut;
            }
            if (Clock.NowMs - started >= LookupMs / 2) endpoint.LookupsResumeAt = started + PauseMs;
        }
        // A cluster that takes requests and loses its responses is the one that leaks servers.
        if (!isCut)
            lock (Doubts) Doubts.Add(endpoint);
        return null;
    }
}

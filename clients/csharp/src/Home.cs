namespace Stadion.Client;

/// <summary>Among separate clusters, finds the one that runs the match which a request names, and keeps the call there.</summary>
internal sealed class Home(Plan plan, CallContext context)
{
    /// <summary>Each replacement adds this to a server's generation.</summary>
    public const int Replacement = 2;
    /// <summary>Enough for a new TLS connection with a round-trip time of 350 ms.</summary>
    private const double LookupMs = 1500;
    private const double MinLookupMs = 500;
    /// <summary>A lookup takes more than a quarter of the timeout only if this much is left for the allocation.</summary>
    private const double ReserveMs = 2500;
    private const double QuickMs = 250;
    private const double MaxPauseMs = 10_000;
    /// <summary>A longer outage may have taken the game with it, so the players then get another.</summary>
    private const double BriefOutageMs = 2000;
    private const int NotRunning = -1;

    /// <summary>The start of an endpoint's silence, and the time of the next lookup.</summary>
    public sealed record Pause(double Since, double Until);

    /// <summary>Gets the first attempt.</summary>
    public Endpoint? Endpoint { get; private set; }

    /// <summary>Until then, a failure there does not send the call to another cluster.</summary>
    public double StaysUntil { get; private set; }

    /// <summary>These clusters would offer a server that no longer counts.</summary>
    public List<Endpoint> Superseded { get; } = [];

    private double LimitMs => Math.Min(LookupMs, Math.Max(context.TimeoutMs / 4, context.TimeoutMs - ReserveMs));

    /// <summary>The last endpoint gave this process the match's server.</summary>
    public async Task FindAsync(List<Endpoint> endpoints, Endpoint? last)
    {
        // A call with less time needs it all for the allocation.
        if (plan.Lookup is null || context.SameCluster || endpoints.Count < 2 || LimitMs < MinLookupMs) return;
        var outageEnd = Clock.NowMs + Math.Min(BriefOutageMs, context.TimeoutMs / 3);
        var found = await Task.WhenAll(endpoints.Select(LookUpAsync)).ConfigureAwait(false);
        var best = found.MaxBy(each => (GenerationOf(each), Body.Time(each?.StartedAt)));
        var highest = GenerationOf(best);
        if (last is not null && found[endpoints.IndexOf(last)] is null && highest < Replacement)
        {
            (Endpoint, StaysUntil) = (last, outageEnd);
        }
        else if (plan.Replaces.Contains(best?.GameServerName ?? ""))
        {
            // Concurrent replacements agree only within a cluster.
            Endpoint = endpoints[Array.IndexOf(found, best)];
        }
        else if (highest != NotRunning)
        {
            Endpoint = endpoints[Array.IndexOf(found, best)];
            // A replacement does not wait for a server that may only have leaked.
            var followsLost = best?.Servers?.Any(each => plan.Replaces.Contains(each.GameServerName ?? "")) == true;
            if (plan.Replaces.Count == 0 || highest > 0 || followsLost) StaysUntil = double.PositiveInfinity;
            Superseded.AddRange(endpoints.Where((_, at) => GenerationOf(found[at]) > NotRunning && GenerationOf(found[at]) < highest));
        }
    }

    private static int GenerationOf(Body? body) => body?.State == MatchState.Running ? body.Generation : NotRunning;

    /// <summary>Null if the cluster does not say.</summary>
    private async Task<Body?> LookUpAsync(Endpoint endpoint)
    {
        var started = Clock.NowMs;
        if (endpoint.LookupPause is { } pause && (started < pause.Until || endpoint.IsDown)) return null;
        double ElapsedMs() => Clock.NowMs - started;
        for (var tries = 0; tries < 2 && ElapsedMs() < LimitMs - QuickMs; tries++)
        {
            try
            {
                var response = await endpoint.SendAsync(new(LimitMs - ElapsedMs(), "/matches/resolve", plan.Lookup), context.Cancellation).ConfigureAwait(false);
                if (response.Status is < 500 and not 429)
                {
                    endpoint.LookupPause = null;
                    return response.Body ?? new();
                }
            }
            catch (TransportException)
            {
                // A missed match would get a second server, so a failure is tried once more.
            }
        }
        if (ElapsedMs() < QuickMs) return null;
        // The pause grows with the silence, so that one lost request causes none.
        var since = endpoint.LookupPause?.Since ?? started;
        endpoint.LookupPause = new(since, started + Math.Min(MaxPauseMs, 4 * (started - since)));
        // After a second timeout, checks in the background take over, so that no more players wait.
        if (Math.Min(started - since, ElapsedMs()) > LookupMs - QuickMs) endpoint.MarkDown(started);
        return null;
    }
}

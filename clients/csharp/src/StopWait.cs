namespace Stadion.Client;

/// <summary>Repeats a lookup until a match's stop has a result. The allocator limits how long a stop takes.</summary>
internal static class StopWait
{
    private const int PollMs = 250;

    public static async Task<MatchInfo> RunAsync(Func<MatchName, Task<MatchInfo>> get, MatchName name, string @namespace, CancellationToken cancellation)
    {
        for (MatchInfo? last = null; ;)
        {
            MatchInfo match;
            try
            {
                match = await get(name).ConfigureAwait(false);
            }
            catch (MatchNotFoundException) when (name is { Name.Length: > 0, MatchUid.Length: > 0 })
            {
                var end = new Body { Fleet = name.Fleet, MatchId = name.MatchId, World = name.World, Region = name.Region, MatchUid = name.MatchUid };
                match = (end with { GameServerName = name.Name, Outcome = "Unknown", EndReason = "Unknown", StopResult = "Unknown" }).ToMatch(@namespace, name.Endpoint ?? "");
            }
            // A replica that has restarted may no longer know the outcome.
            if (match.StopResult is not (null or StopResult.Stopping))
                return last?.Outcome is not null && match.Outcome == MatchOutcome.Unknown ? last with { StopResult = StopResult.Unknown } : match;
            // The match's ID can start another.
            (last, name) = (match, match);
            await Task.Delay(PollMs, cancellation).ConfigureAwait(false);
        }
    }
}

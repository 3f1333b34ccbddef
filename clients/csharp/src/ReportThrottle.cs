namespace Stadion.Client;

/// <summary>Owns the problems that were reported in this minute, and admits each once. A message does not set one apart.</summary>
internal sealed class ReportThrottle(double since)
{
    private const double ReportMs = 60_000;

    private readonly HashSet<object> reported = [];

    public bool Admits(Exception error, MatchName about, double now)
    {
        if (now - since >= ReportMs)
        {
            reported.Clear();
            since = now;
        }
        var details = error as AllocatorException;
        return reported.Add((error.GetType(), details?.Reason, details?.Endpoint, details?.Cluster, about));
    }
}

using System.Diagnostics;

namespace Stadion.Client;

internal static class Clock
{
    /// <summary>Monotonic, from an arbitrary start.</summary>
    public static double NowMs => Stopwatch.GetElapsedTime(0).TotalMilliseconds;
}

/// <summary>Tells a slow endpoint from a dark one, by what other calls got from it while one call failed.</summary>
internal sealed class Activity
{
    /// <summary>Even an attempt with very little time needs this much silence to count against an endpoint.</summary>
    private const double MinSilenceMs = 200;
    private const double MaxSilenceMs = 1000;

    private double lastAt = double.NegativeInfinity;

    public void Record() => Volatile.Write(ref lastAt, Clock.NowMs);

    /// <summary>Only the end of the failed attempt counts, because the endpoint may have gone dark after its start.</summary>
    public bool HasStopped(double attemptStarted)
    {
        var now = Clock.NowMs;
        return now - Volatile.Read(ref lastAt) >= Math.Clamp((now - attemptStarted) / 2, MinSilenceMs, MaxSilenceMs);
    }
}

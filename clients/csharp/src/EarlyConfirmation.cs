using System.Collections.Concurrent;

namespace Stadion.Client;

/// <summary>Confirms the best servers so far while a lookup waits for a slow cluster, so that their claims do not expire.</summary>
internal sealed class EarlyConfirmation(double timeoutMs, Func<Body.ServerBody, Endpoint, Task> confirm) : IDisposable
{
    private const double MaxDelayMs = 1000;

    private readonly Task due = Task.Delay(TimeSpan.FromMilliseconds(Math.Min(timeoutMs / 6, MaxDelayMs)));
    private readonly ConcurrentQueue<int> generations = [];
    private volatile bool isStopped;

    /// <summary>Takes one cluster's response to the lookup.</summary>
    public void Add(Body body, Endpoint endpoint)
    {
        var running = Array.FindAll(body.Servers ?? [], each => each.State == "Running");
        foreach (var server in running) generations.Enqueue(server.Generation);
        // A failure is ignored, because the confirmation by ID follows.
        foreach (var server in running) _ = ConfirmIfBestAsync(server, endpoint);
    }

    /// <summary>Requests that have begun go on.</summary>
    public void Dispose() => isStopped = true;

    private async Task ConfirmIfBestAsync(Body.ServerBody server, Endpoint endpoint)
    {
        await due.ConfigureAwait(false);
        if (!isStopped && server.Generation == generations.Max()) await confirm(server, endpoint).ConfigureAwait(false);
    }
}

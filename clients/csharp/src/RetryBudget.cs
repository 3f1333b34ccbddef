namespace Stadion.Client;

/// <summary>Limits the retries of all calls together, so that they cannot keep a failing allocator overloaded.</summary>
internal sealed class RetryBudget
{
    /// <summary>With less time, a retry would probably end with an unknown outcome.</summary>
    public const double MinRetryMs = 250;
    private const double Capacity = 100;
    private const double RefillPerSecond = 10;

    private readonly object gate = new();
    private double retries = Capacity;
    private double refilledAt = Clock.NowMs;

    /// <summary>Waits before a round, given the last error of each endpoint. Returns false if there is no time for one.</summary>
    public async Task<bool> PauseAsync(int round, IEnumerable<AllocatorException?> errors, double deadline, CancellationToken cancellationToken)
    {
        var askedMs = errors.Min(each => each?.RetryAfter?.TotalMilliseconds) ?? 0;
        for (var pauses = round; ; pauses++)
        {
            var pauseMs = askedMs + Math.Min(1000, 100 * Math.Pow(2, pauses)) * Random.Shared.NextDouble();
            var spareMs = deadline - Clock.NowMs - MinRetryMs;
            if (askedMs >= spareMs) return false;
            await Task.Delay((int)Math.Ceiling(Math.Min(pauseMs, spareMs)), cancellationToken).ConfigureAwait(false);
            if (Take()) return true;
            askedMs = 0;
        }
    }

    private bool Take()
    {
        lock (gate)
        {
            var now = Clock.NowMs;
            retries = Math.Min(Capacity, retries + (now - refilledAt) / 1000 * RefillPerSecond);
            refilledAt = now;
            if (retries < 1) return false;
            retries--;
            return true;
        }
    }

    /// <summary>Each success earns a retry, so a backlog clears as fast as the allocator serves it.</summary>
    public void Earn()
    {
        lock (gate) retries++;
    }
}

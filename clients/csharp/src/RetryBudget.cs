namespace Stadion.Client;

/// <summary>Limits the retries of all calls together, so that they cannot keep a failing allocator overloaded.</summary>
internal sealed class RetryBudget
{
    private const double Capacity = 100;
    private const double RefillPerSecond = 10;

    private readonly object gate = new();
    private double retries = Capacity;
    private double refilledAt = Clock.NowMs;

    public bool Take()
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

using System;
using System.Collections.Concurrent;
using System.Threading;
using System.Threading.Tasks;

/// <summary>
/// Runs the code after each await on the calling thread. Without a context, that code moves to the thread pool
/// whenever a task completes while it is being awaited, and a pool worker can make Mono hang at exit.
/// </summary>
internal sealed class MainThread : SynchronizationContext
{
    private readonly BlockingCollection<Action> posted = new();

    public override void Post(SendOrPostCallback d, object state) => posted.Add(() => d(state));

    public static void Run(Func<Task> script)
    {
        var context = new MainThread();
        SetSynchronizationContext(context);
        var running = script();
        while (!running.IsCompleted) context.posted.Take()();
        running.GetAwaiter().GetResult();
    }
}

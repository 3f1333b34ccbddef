// Stand-ins for the UnityEngine members that the package and its sample use.
using System;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;

namespace UnityEngine
{
    public class MonoBehaviour
    {
        public T GetComponent<T>() => PlayerLoop.Components.OfType<T>().First();
    }

    public sealed class RangeAttribute : Attribute
    {
        public RangeAttribute(float min, float max) { }
    }

    public sealed class TooltipAttribute : Attribute
    {
        public TooltipAttribute(string tooltip) { }
    }

    public sealed class RequireComponent : Attribute
    {
        public RequireComponent(Type requiredComponent) { }
    }

    public static class Time
    {
        public static float unscaledDeltaTime { get; internal set; }
    }

    public static class Application
    {
        public static void Quit(int exitCode) => PlayerLoop.ExitCode = exitCode;
    }

    public static class Debug
    {
        public static void Log(object message) => Console.Error.WriteLine(message);
        public static void LogWarning(object message) => Log(message);
        public static void LogException(Exception exception) => Log(exception);
    }

    /// <summary>Like Unity, runs component messages and await continuations on one thread, frame by frame.</summary>
    internal sealed class PlayerLoop : SynchronizationContext
    {
        private static readonly ConcurrentQueue<Action> Posted = new();
        private static Thread mainThread;

        public static MonoBehaviour[] Components { get; private set; }
        public static int? ExitCode { get; set; }

        public override void Post(SendOrPostCallback d, object state) => Posted.Enqueue(() => d(state));

        /// <summary>Runs until the game quits or the optional script ends.</summary>
        public static int Run(Func<Task> script, params MonoBehaviour[] components)
        {
            (mainThread, Components) = (Thread.CurrentThread, components);
            SetSynchronizationContext(new PlayerLoop());
            Send("Start");
            var running = script?.Invoke();
            for (var frame = Stopwatch.StartNew(); ExitCode == null && running?.IsCompleted != true; Thread.Sleep(5))
            {
                Time.unscaledDeltaTime = (float)frame.Elapsed.TotalSeconds;
                frame.Restart();
                Send("Update");
                while (Posted.TryDequeue(out var continuation)) continuation();
            }
            Send("OnDestroy");
            running?.Wait();
            return ExitCode ?? 0;
        }

        public static void AssertMainThread()
        {
            if (Thread.CurrentThread != mainThread) Environment.FailFast("A callback ran outside the main thread");
        }

        private static void Send(string message)
        {
            const BindingFlags flags = BindingFlags.Instance | BindingFlags.NonPublic;
            foreach (var target in Components) target.GetType().GetMethod(message, flags)?.Invoke(target, null);
        }
    }
}

using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Threading.Tasks;
using Agones.Model;
using UnityEngine;

namespace Agones
{
    /// <summary>
    /// The game server lifecycle, counters and lists. Call it from the main thread, where all callbacks also run.
    /// A failed call raises <see cref="Failed"/> and returns false, zero, null or an empty list.
    /// Once it has started, its health pings, watches and calls work until the game quits, even if it is destroyed.
    /// </summary>
    public class AgonesSdk : MonoBehaviour
    {
        [Range(0.01f, 5)]
        public float healthIntervalSecond = 5;
        public bool healthEnabled = true;
        [Tooltip("Log the state in each watch update. Failures are always logged.")]
        public bool logEnabled;
        public float connectTimeoutSecond = 30;
        public float requestTimeoutSecond = 15;

        private readonly ConcurrentQueue<Action> mainThread = new ConcurrentQueue<Action>();
        private readonly List<Subscription> subscriptions = new List<Subscription>();
        private AgonesSDK core;
        // A script reload in play mode would otherwise keep this field, but empty the runner's list.
        [NonSerialized]
        private bool isRunning;
        private float sincePing;
        private Task ping;
        private Task shutdown = Task.CompletedTask;

        public delegate void WatchGameServerCallback(GameServer gameServer);

        /// <summary>Raised when a call, a health ping or a watch fails, until the component is destroyed.</summary>
        public event Action<RpcException> Failed;

        // Created on first use, because another script's Awake can run before this component's.
        private protected AgonesSDK Core
        {
            get
            {
                core ??= new AgonesSDK { OnError = error => mainThread.Enqueue(() => Report(error)) };
                core.RequestTimeoutSec = requestTimeoutSecond;
                return core;
            }
        }

        /// <summary>Waits up to <see cref="connectTimeoutSecond"/> for the SDK server.</summary>
        public Task<bool> Connect() => ConnectWithin(connectTimeoutSecond);

        public Task<bool> Connect(int timeoutSeconds) => ConnectWithin(timeoutSeconds);

        public Task<bool> Ready() => Succeeds(Core.ReadyAsync());

        public Task<bool> Allocate() => Succeeds(Core.AllocateAsync());

        /// <summary>Reserves the GameServer for a duration, rounded up to seconds. Zero means indefinitely.</summary>
        public Task<bool> Reserve(TimeSpan duration) =>
            Succeeds(Core.ReserveAsync((long)Math.Ceiling(duration.TotalSeconds)));

        public Task<bool> Shutdown() => Succeeds(shutdown = Core.ShutDownAsync());

        /// <summary>Sends one health ping. Needed only if <see cref="healthEnabled"/> is false.</summary>
        public Task<bool> Health() => Succeeds(Core.HealthAsync());

        public Task<bool> SetLabel(string key, string value) => Succeeds(Core.SetLabelAsync(key, value));

        public Task<bool> SetAnnotation(string key, string value) => Succeeds(Core.SetAnnotationAsync(key, value));

        public async Task<GameServer> GameServer() =>
            await OrDefault(Core.GetGameServerAsync()) is { } gameServer ? new GameServer(gameServer) : null;

        /// <summary>
        /// Reports the current GameServer and each change until the result is disposed, or until this component is
        /// destroyed and a newer one has a watch.
        /// </summary>
        public IDisposable WatchGameServer(WatchGameServerCallback callback)
        {
            var subscription = new Subscription();
            subscription.Watch = Core.WatchGameServer(gameServer => mainThread.Enqueue(() =>
            {
                if (subscription.Watch == null) return;
                if (logEnabled) Debug.Log($"Agones SDK: the GameServer is {gameServer.Status.State}");
                callback(new GameServer(gameServer));
            }));
            lock (subscriptions)
            {
                subscriptions.RemoveAll(each => each.Watch == null);
                subscriptions.Add(subscription);
            }
            return subscription;
        }

        public Task<long> GetCounterCount(string key) => OrDefault(Core.GetCounterCountAsync(key));

        public Task<long> GetCounterCapacity(string key) => OrDefault(Core.GetCounterCapacityAsync(key));

        public Task<bool> IncrementCounter(string key, long amount) =>
            Succeeds(Core.IncrementCounterAsync(key, amount));

        public Task<bool> DecrementCounter(string key, long amount) =>
            Succeeds(Core.DecrementCounterAsync(key, amount));

        public Task<bool> SetCounterCount(string key, long amount) =>
            Succeeds(Core.SetCounterCountAsync(key, amount));

        public Task<bool> SetCounterCapacity(string key, long amount) =>
            Succeeds(Core.SetCounterCapacityAsync(key, amount));

        public async Task<List<string>> GetListValues(string key) =>
            await OrDefault(Core.GetListValuesAsync(key)) is { } values ? new List<string>(values) : new();

        public Task<int> GetListLength(string key) => OrDefault(Core.GetListLengthAsync(key));

        public Task<long> GetListCapacity(string key) => OrDefault(Core.GetListCapacityAsync(key));

        public Task<bool> ListContains(string key, string value) =>
            OrDefault(Core.ListContainsAsync(key, value));

        public Task<bool> SetListCapacity(string key, long amount) =>
            Succeeds(Core.SetListCapacityAsync(key, amount));

        public Task<bool> AppendListValue(string key, string value) =>
            Succeeds(Core.AppendListValueAsync(key, value));

        public Task<bool> DeleteListValue(string key, string value) =>
            Succeeds(Core.DeleteListValueAsync(key, value));

        // A subclass can hide Start or Update, so both start the pings.
        private void Start() => StartRunning();

        protected virtual void Update() => StartRunning();

        protected virtual void OnDestroy()
        {
            // The runner keeps this component, so its handlers would keep the unloaded scene in memory.
            Failed = null;
            if (isRunning) WaitForShutdown();
            else CloseClient();
        }

        internal bool IsPinging => healthEnabled && ping != null;

        internal bool HasWatch
        {
            get
            {
                lock (subscriptions) return subscriptions.Exists(each => each.Watch != null);
            }
        }

        internal void PingIfDue()
        {
            // Ping from the game loop, so that a hung game becomes unhealthy. Unscaled time advances during a pause.
            sincePing += Time.unscaledDeltaTime;
            if (healthEnabled && sincePing >= healthIntervalSecond && ping?.IsCompleted != false)
            {
                sincePing = 0;
                ping = Health();
            }
        }

        internal void EndWatches()
        {
            lock (subscriptions) subscriptions.ForEach(each => each.Dispose());
        }

        /// <summary>Ends all calls and watches, which must not outlive the game or play mode in the editor.</summary>
        internal void CloseClient()
        {
            isRunning = false;
            WaitForShutdown();
            EndWatches();
            core?.Dispose();
            // An object that is destroyed later can still call Shutdown, with a new client.
            core = null;
        }

        private void StartRunning()
        {
            if (isRunning) return;
            isRunning = true;
            AgonesRunner.Add(this);
        }

        // A game that calls Shutdown while it quits cannot await it.
        private void WaitForShutdown()
        {
            shutdown.Wait(TimeSpan.FromSeconds(3));
            shutdown = Task.CompletedTask;
        }

        private async Task<bool> ConnectWithin(double timeoutSeconds)
        {
            var connected = await Core.ConnectAsync(timeoutSeconds);
            // Report the reason before returning, because the game is likely to quit.
            if (!connected) RunCallbacks();
            return connected;
        }

        private protected async Task<bool> Succeeds(Task call)
        {
            try
            {
                await call;
                if (call is Task<Status> { Result: { StatusCode: not StatusCode.OK } status })
                {
                    throw new RpcException(status);
                }
                return true;
            }
            catch (RpcException error)
            {
                Report(error);
                return false;
            }
        }

        private protected async Task<T> OrDefault<T>(Task<T> call) => await Succeeds(call) ? call.Result : default;

        internal void RunCallbacks()
        {
            for (var left = mainThread.Count; left > 0 && mainThread.TryDequeue(out var callback); left--)
            {
                RunGameCode(callback);
            }
        }

        private void Report(Exception error)
        {
            if (error is RpcException { StatusCode: StatusCode.Cancelled }) return;
            Debug.LogWarning($"Agones SDK: {error.Message}");
            // A destroyed component equals null.
            if (error is RpcException failure && this != null) RunGameCode(() => Failed?.Invoke(failure));
        }

        private static void RunGameCode(Action callback)
        {
            try
            {
                callback();
            }
            catch (Exception error)
            {
                Debug.LogException(error);
            }
        }

        private sealed class Subscription : IDisposable
        {
            /// <summary>Null once disposed, which also drops the updates that are already queued.</summary>
            public IDisposable Watch { get; set; }

            public void Dispose()
            {
                Watch?.Dispose();
                Watch = null;
            }
        }
    }
}

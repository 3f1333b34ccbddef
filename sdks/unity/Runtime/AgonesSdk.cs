using System;
using System.Collections.Concurrent;
using System.Threading.Tasks;
using Agones.Model;
using UnityEngine;

namespace Agones
{
    /// <summary>
    /// The game server lifecycle. Call it from the main thread, where all callbacks also run.
    /// A failed call raises <see cref="Failed"/> and returns false, zero, null or an empty list.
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
        private AgonesSDK core;
        private float sincePing;
        private Task ping = Task.CompletedTask;
        private Task shutdown = Task.CompletedTask;

        public delegate void WatchGameServerCallback(GameServer gameServer);

        /// <summary>Raised when a call, a health ping or a watch fails.</summary>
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
        public async Task<bool> Connect()
        {
            var connected = await Core.ConnectAsync(connectTimeoutSecond);
            // Report the reason before returning, because the game is likely to quit.
            if (!connected) RunCallbacks();
            return connected;
        }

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

        /// <summary>Reports the current GameServer and each change until the result is disposed.</summary>
        public IDisposable WatchGameServer(WatchGameServerCallback callback)
        {
            var subscription = new Subscription();
            subscription.Watch = Core.WatchGameServer(gameServer => mainThread.Enqueue(() =>
            {
                if (subscription.Watch == null) return;
                if (logEnabled) Debug.Log($"Agones SDK: the GameServer is {gameServer.Status.State}");
                callback(new GameServer(gameServer));
            }));
            return subscription;
        }

        protected virtual void Update()
        {
            // Ping from the game loop, so that a hung game becomes unhealthy. Unscaled time advances during a pause.
            sincePing += Time.unscaledDeltaTime;
            if (healthEnabled && sincePing >= healthIntervalSecond && ping.IsCompleted)
            {
                sincePing = 0;
                ping = Health();
            }
            RunCallbacks();
        }

        protected virtual void OnDestroy()
        {
            // A game that calls Shutdown from OnApplicationQuit cannot await it.
            shutdown.Wait(TimeSpan.FromSeconds(3));
            core?.Dispose();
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

        private void RunCallbacks()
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
            if (error is RpcException failure) RunGameCode(() => Failed?.Invoke(failure));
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

#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Agones.Dev.Sdk;

namespace Agones
{
    /// <summary>A thread-safe client of the SDK server at AGONES_SDK_GRPC_HOST and AGONES_SDK_HTTP_PORT.</summary>
    public sealed class AgonesSDK : IAgonesSDK
    {
        private readonly Client client;
        private readonly object callbackLock = new();
        private readonly object healthLock = new();
        private readonly object pingLock = new();
        private Task<Status> lastPing = Task.FromResult(Status.DefaultSuccess);
        private bool pingQueued;
        private volatile bool shutDown;

        /// <param name="requestTimeoutSec">The initial <see cref="RequestTimeoutSec"/>.</param>
        /// <param name="cancellationTokenSource">Cancels all calls and watches.</param>
        public AgonesSDK(double requestTimeoutSec = 15, CancellationTokenSource? cancellationTokenSource = null)
        {
            client = new Client(cancellationTokenSource?.Token ?? default) { TimeoutSec = requestTimeoutSec };
        }

        public string Host => client.Transport.Host;
        public int Port => client.Transport.Port;

        /// <summary>The deadline of each call, including retries.</summary>
        public double RequestTimeoutSec { get => client.TimeoutSec; set => client.TimeoutSec = value; }

        /// <summary>
        /// Receives errors that no call returns: watch errors, exceptions from watch callbacks, and the reason why
        /// <see cref="ConnectAsync"/> failed. It may run on any thread.
        /// </summary>
        public Action<Exception> OnError { get; set; } = WriteToConsole;

        /// <summary>Waits for the SDK server. Returns false if it does not respond in time.</summary>
        public Task<bool> ConnectAsync(double timeoutSec = 30) => client.RunAsync(Connect, timeoutSec);

        public Task<Status> ReadyAsync() => client.StatusAsync("POST", "/ready");

        public Task<Status> AllocateAsync() => client.StatusAsync("POST", "/allocate");

        public Task<Status> ReserveAsync(long seconds) => client.StatusAsync("POST", "/reserve", ("seconds", seconds));

        public Task<Status> ShutDownAsync() => client.RunAsync(deadline => Client.StatusOf(() =>
        {
            client.Send(deadline, "POST", "/shutdown");
            shutDown = true;
        }));

        public Task<Status> HealthAsync()
        {
            lock (healthLock)
            {
                if (pingQueued) return lastPing;
                // Pings do not queue behind other calls.
                lastPing = client.Threads.Start(Ping);
                pingQueued = true;
                return lastPing;
            }
        }

        public Task<Status> SetLabelAsync(string key, string value) =>
            client.StatusAsync("PUT", "/metadata/label", ("key", key), ("value", value));

        public Task<Status> SetAnnotationAsync(string key, string value) =>
            client.StatusAsync("PUT", "/metadata/annotation", ("key", key), ("value", value));

        public Task<GameServer> GetGameServerAsync() => client.GetAsync("/gameserver", GameServer.Read);

        public IDisposable WatchGameServer(Action<GameServer> callback)
        {
            var source = CancellationTokenSource.CreateLinkedTokenSource(client.Lifetime);
            var token = source.Token;
            client.Threads.Start(() => client.Watch(Deliver, Report, token));
            return new Subscription(source);

            void Deliver(GameServer gameServer)
            {
                lock (callbackLock)
                {
                    if (!token.IsCancellationRequested) callback(gameServer);
                }
            }
        }

        public IAgonesAlphaSDK Alpha() => new Alpha(client);

        public IAgonesBetaSDK Beta() => new Beta(client);

        public Task<long> GetCounterCountAsync(string key) => Beta().GetCounterCountAsync(key);

        public Task<long> GetCounterCapacityAsync(string key) => Beta().GetCounterCapacityAsync(key);

        public Task IncrementCounterAsync(string key, long amount) => Beta().IncrementCounterAsync(key, amount);

        public Task DecrementCounterAsync(string key, long amount) => Beta().DecrementCounterAsync(key, amount);

        public Task SetCounterCountAsync(string key, long amount) => Beta().SetCounterCountAsync(key, amount);

        public Task SetCounterCapacityAsync(string key, long amount) => Beta().SetCounterCapacityAsync(key, amount);

        public Task<IList<string>> GetListValuesAsync(string key) => Beta().GetListValuesAsync(key);

        public Task<int> GetListLengthAsync(string key) => Beta().GetListLengthAsync(key);

        public Task<long> GetListCapacityAsync(string key) => Beta().GetListCapacityAsync(key);

        public Task<bool> ListContainsAsync(string key, string value) => Beta().ListContainsAsync(key, value);

        public Task SetListCapacityAsync(string key, long amount) => Beta().SetListCapacityAsync(key, amount);

        public Task AppendListValueAsync(string key, string value) => Beta().AppendListValueAsync(key, value);

        public Task DeleteListValueAsync(string key, string value) => Beta().DeleteListValueAsync(key, value);

        /// <summary>Cancels all calls and watches, and waits up to 1 s for them. The GameServer does not change.</summary>
        public void Dispose() => client.Dispose();

        private bool Connect(Deadline deadline)
        {
            try
            {
                client.Get(deadline, "/gameserver?probe=true");
                return true;
            }
            catch (RpcException error)
            {
                Report(error);
                return false;
            }
        }

        private Status Ping()
        {
            lock (pingLock)
            {
                lock (healthLock) pingQueued = false;
                var deadline = new Deadline(client.TimeoutSec, client.Lifetime);
                return Client.StatusOf(() => client.Send(deadline, "POST", "/health"));
            }
        }

        private void Report(Exception error)
        {
            if (shutDown && error is RpcException) return;
            try
            {
                OnError?.Invoke(error);
            }
            catch (Exception handlerError)
            {
                WriteToConsole(handlerError);
            }
        }

        private static void WriteToConsole(Exception error) =>
            Console.Error.WriteLine($"Agones SDK: {(error is RpcException ? error.Message : error.ToString())}");

        private sealed class Subscription : IDisposable
        {
            private CancellationTokenSource? source;

            public Subscription(CancellationTokenSource source) => this.source = source;

            public void Dispose()
            {
                using var active = Interlocked.Exchange(ref source, null);
                active?.Cancel();
            }
        }
    }
}

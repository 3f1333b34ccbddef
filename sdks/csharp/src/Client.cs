#nullable enable
using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Agones.Dev.Sdk;

namespace Agones
{
    /// <summary>Applies the SDK's rules for deadlines, retries and reconnection.</summary>
    internal sealed class Client : IDisposable
    {
        private const int MinBackoffMs = 50;
        private const int MaxBackoffMs = 1000;
        // A sidecar starts together with its game. For this long, a failed connection causes no back-off.
        private const int StartMs = 5000;
        private readonly Stopwatch age = Stopwatch.StartNew();
        private readonly CancellationTokenSource lifetime;

        public Client(CancellationToken token) => lifetime = CancellationTokenSource.CreateLinkedTokenSource(token);

        public Transport Transport { get; } = new();
        public Threads Threads { get; } = new();
        public double TimeoutSec { get; set; }
        public CancellationToken Lifetime => lifetime.Token;

        public void Dispose()
        {
            lifetime.Cancel();
            Threads.Join();
        }

        public static Status StatusOf(Action call)
        {
            try
            {
                call();
                return Status.DefaultSuccess;
            }
            catch (RpcException error)
            {
                return error.Status;
            }
        }

        /// <summary>Runs a blocking call in the background. Its deadline starts now.</summary>
        public Task<T> RunAsync<T>(Func<Deadline, T> call, double? timeoutSec = null)
        {
            var deadline = new Deadline(timeoutSec ?? TimeoutSec, Lifetime);
            return Threads.Enqueue(() => call(deadline));
        }

        public Task<T> GetAsync<T>(string path, Func<Json, T> read) => RunAsync(deadline => read(Get(deadline, path)));

        public Task<Json> SendAsync(string method, string path, params (string, object)[] fields) =>
            RunAsync(deadline => Send(deadline, method, path, fields));

        public Task<Status> StatusAsync(string method, string path, params (string, object)[] fields) =>
            RunAsync(deadline => StatusOf(() => Send(deadline, method, path, fields)));

        public Json Get(Deadline deadline, string path) => Retry("GET", path, null, deadline);

        public Json Send(Deadline deadline, string method, string path, params (string, object)[] fields) =>
            Retry(method, path, Json.Encode(fields), deadline);

        /// <summary>Blocks, and keeps a watch open, until <paramref name="token"/> is cancelled.</summary>
        public void Watch(Action<GameServer> callback, Action<Exception> report, CancellationToken token)
        {
            var backoffMs = MinBackoffMs;
            while (!token.IsCancellationRequested)
            {
                try
                {
                    Transport.Exchange("GET", "/watch/gameserver", null, new Deadline(TimeoutSec, token), Deliver);
                }
                catch (RpcException error)
                {
                    // Report only the first failure of an outage.
                    if (backoffMs == MinBackoffMs && !token.IsCancellationRequested) report(error);
                }
                Deadline.Sleep(backoffMs, token);
                backoffMs = Math.Min(backoffMs * 2, MaxBackoffMs);
            }

            void Deliver(byte[] line)
            {
                try
                {
                    var json = Json.ParseObject(line);
                    if (!json["error"].IsNull) throw json["error"].AsError();
                    if (json["result"].IsNull) throw Json.Malformed("a watch line must have a result or an error");
                    var gameServer = GameServer.Read(json["result"]);
                    backoffMs = MinBackoffMs;
                    callback(gameServer);
                }
                // Mono aborts background threads when the process exits.
                catch (Exception error) when (error is not ThreadAbortException)
                {
                    report(error);
                }
            }
        }

        private Json Retry(string method, string path, byte[]? body, Deadline deadline)
        {
            var idempotent = method == "GET" || path == "/health";
            for (var backoffMs = MinBackoffMs; ; backoffMs = Math.Min(backoffMs * 2, MaxBackoffMs))
            {
                try
                {
                    return Json.ParseObject(Transport.Exchange(method, path, body, deadline, null));
                }
                catch (RpcException error) when (error.Unsent || (idempotent && error.Transient))
                {
                    if (error.Unsent && age.ElapsedMilliseconds < StartMs) backoffMs = MinBackoffMs;
                    var remainingMs = deadline.RemainingMs;
                    Deadline.Sleep(Math.Min(backoffMs, remainingMs), deadline.Token);
                    if (remainingMs <= backoffMs) throw;
                }
            }
        }
    }
}

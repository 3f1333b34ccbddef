#nullable enable
using System;
using System.Diagnostics;
using System.Net.Http;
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
        private readonly CancellationTokenSource lifetime;

        public Client(CancellationToken token) => lifetime = CancellationTokenSource.CreateLinkedTokenSource(token);

        public Transport Transport { get; } = new();
        public double TimeoutSec { get; set; }
        public CancellationToken Lifetime => lifetime.Token;

        public void Dispose()
        {
            lifetime.Cancel();
            Transport.Dispose();
        }

        public static async Task<Status> StatusOf(Task call)
        {
            try
            {
                await call.ConfigureAwait(false);
                return Status.DefaultSuccess;
            }
            catch (RpcException error)
            {
                return error.Status;
            }
        }

        public async Task<T> GetAsync<T>(string path, Func<Json, T> read, double? timeoutSec = null) =>
            read(await RetryAsync(HttpMethod.Get, path, null, timeoutSec ?? TimeoutSec).ConfigureAwait(false));

        public Task<Json> SendAsync(string method, string path, params (string, object)[] fields) =>
            RetryAsync(new HttpMethod(method), path, Json.Encode(fields), TimeoutSec);

        /// <summary>Keeps a watch open until <paramref name="token"/> is cancelled.</summary>
        public async Task WatchAsync(Action<GameServer> callback, Action<Exception> report, CancellationToken token)
        {
            var backoffMs = MinBackoffMs;
            while (!token.IsCancellationRequested)
            {
                try
                {
                    await Transport
                        .ExchangeAsync(HttpMethod.Get, "/watch/gameserver", null, Seconds(TimeoutSec), Deliver, token)
                        .ConfigureAwait(false);
                }
                catch (RpcException error)
                {
                    // Report only the first failure of an outage.
                    if (backoffMs == MinBackoffMs && !token.IsCancellationRequested) report(error);
                }
                await SleepAsync(backoffMs, token).ConfigureAwait(false);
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
                catch (Exception error)
                {
                    report(error);
                }
            }
        }

        private async Task<Json> RetryAsync(HttpMethod method, string path, byte[]? body, double timeoutSec)
        {
            var idempotent = method == HttpMethod.Get || path == "/health";
            var clock = Stopwatch.StartNew();
            TimeSpan Remaining() => Seconds(timeoutSec - clock.Elapsed.TotalSeconds);
            for (var backoffMs = MinBackoffMs; ; backoffMs = Math.Min(backoffMs * 2, MaxBackoffMs))
            {
                try
                {
                    var exchange = Transport.ExchangeAsync(method, path, body, Remaining(), null, Lifetime);
                    return Json.ParseObject(await exchange.ConfigureAwait(false));
                }
                catch (RpcException error) when (error.Unsent || (idempotent && error.Transient))
                {
                    var remainingMs = (int)Remaining().TotalMilliseconds;
                    await SleepAsync(Math.Min(backoffMs, remainingMs), Lifetime).ConfigureAwait(false);
                    if (remainingMs <= backoffMs) throw;
                }
            }
        }

        /// <summary>Converts a timeout, limiting it to the range that timers accept.</summary>
        private static TimeSpan Seconds(double seconds) =>
            seconds > 0 ? TimeSpan.FromSeconds(Math.Min(seconds, int.MaxValue / 1000)) : TimeSpan.Zero;

        /// <summary>Like Task.Delay, but cancellation ends the wait without throwing.</summary>
        private static Task<Task> SleepAsync(int ms, CancellationToken token) => Task.WhenAny(Task.Delay(ms, token));
    }
}

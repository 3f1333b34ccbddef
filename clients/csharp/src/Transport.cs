using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Text;
using System.Text.RegularExpressions;

namespace Stadion.Client;

/// <summary>Without a body, the request is a GET, which allocates nothing. Call is the header Stadion-Call.</summary>
internal sealed record Exchange(double LimitMs, string Path = Exchange.AllocationPath, string? Body = null, string? Call = null)
{
    public const string AllocationPath = "/gameserverallocation";
}

/// <summary>No complete response arrived. Unless WasConnected, the request was certainly not sent.</summary>
internal sealed class TransportException(string message, bool isTls, bool isTimeout, bool wasConnected) : Exception(message)
{
    public bool IsTls => isTls;
    public bool WasConnected => wasConnected;
    public bool IsCut => wasConnected && !isTimeout;
}

/// <summary>HTTP/1.1 requests to one URL. With HTTP/2, one silent connection would hold up every call.</summary>
internal sealed class Transport(string url, Credentials credentials) : IDisposable
{
    private const int MaxResponseBytes = 16 << 20;
    /// <summary>Below the 60 seconds after which common load balancers drop a connection.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(50);

    private readonly object gate = new();
    private readonly string baseUrl = BaseOf(url);
    private readonly Activity responses = new();
    private HttpMessageInvoker? pool;
    private SslClientAuthenticationOptions? poolTls;
    private bool isDisposed;

    public static string BaseOf(string url) => Regex.Replace(url, "/(gameserverallocation)?$", "");

    /// <summary>Throws TransportException. If the caller cancels, that is inside an OperationCanceledException.</summary>
    public async Task<Response> SendAsync(Exchange exchange, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var (token, tls) = credentials.Current();
        var (started, limitMs) = (Clock.NowMs, Math.Max(1, exchange.LimitMs));
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(TimeSpan.FromMilliseconds(limitMs));
        var content = exchange.Body is null ? null : new WatchedContent(exchange.Body);
        using var request = new HttpRequestMessage(content is null ? HttpMethod.Get : HttpMethod.Post, baseUrl + exchange.Path) { Content = content };
        // A little less than the limit, so that the allocator's own error still arrives.
        request.Headers.Add("Grpc-Timeout", $"{Math.Ceiling(limitMs - Math.Min(limitMs / 10, 250))}m");
        // Some firewalls block a request without one.
        request.Headers.Add("User-Agent", "stadion-client");
        if (exchange.Call is not null) request.Headers.Add("Stadion-Call", exchange.Call);
        if (token is not null) request.Headers.TryAddWithoutValidation("Authorization", $"Bearer {token}");
        // A proxy may quote the request's headers, and an error about a malformed response quotes that.
        string Redact(string text) => token is null ? text : text.Replace(token, "[token]", StringComparison.Ordinal);
        try
        {
            using var response = await Start(request, tls, limit.Token).ConfigureAwait(false);
            var body = await ReadAsync(response.Content, limit.Token).ConfigureAwait(false);
            responses.Record();
            var features = response.Headers.TryGetValues("Stadion-Features", out var values) ? string.Join(',', values) : null;
            return new Response((int)response.StatusCode, response.Headers.RetryAfter?.Delta, features, body, Redact);
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException)
        {
            var isTimeout = limit.IsCancellationRequested;
            var wasConnected = content?.WasSent ?? error is not HttpRequestException
            {
                HttpRequestError: HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError,
            };
            if (cancellationToken.IsCancellationRequested)
                throw new OperationCanceledException(null, new TransportException("cancelled", false, false, wasConnected), cancellationToken);
            var message = isTimeout ? $"no response within {limitMs:F0} ms" : Redact(error.GetBaseException().Message);
            var failure = new TransportException(message, error.InnerException is AuthenticationException, isTimeout, wasConnected);
            // A cut connection, or silence on all of them, suggests that the idle ones are dead too.
            // An allocator that is only slow keeps them, because new handshakes would slow it further.
            if (failure.IsCut || responses.HasStopped(started)) Retire();
            throw failure;
        }
    }

    public void Dispose()
    {
        lock (gate) isDisposed = true;
        Retire();
    }

    /// <summary>The request starts under the lock, because a retired pool takes no new ones.</summary>
    private Task<HttpResponseMessage> Start(HttpRequestMessage request, SslClientAuthenticationOptions tls, CancellationToken cancellationToken)
    {
        lock (gate)
        {
            if (tls != poolTls) Retire();
            poolTls = tls;
            pool ??= new HttpMessageInvoker(new SocketsHttpHandler
            {
                SslOptions = tls,
                PooledConnectionIdleTimeout = isDisposed ? TimeSpan.Zero : IdleTimeout,
                AllowAutoRedirect = false,
                UseCookies = false,
                UseProxy = false,
            });
            return pool.SendAsync(request, cancellationToken);
        }
    }

    /// <summary>Closes the idle connections. Requests in flight finish, and their connections then close.</summary>
    private void Retire()
    {
        lock (gate)
        {
            pool?.Dispose();
            pool = null;
        }
    }

    private static async Task<string> ReadAsync(HttpContent content, CancellationToken cancellationToken)
    {
        using var stream = await content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        using var body = new MemoryStream();
        var buffer = new byte[4096];
        while (await stream.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and var count)
        {
            body.Write(buffer, 0, count);
            if (body.Length > MaxResponseBytes) throw new IOException("the response is larger than 16 MiB");
        }
        return Encoding.UTF8.GetString(body.ToArray());
    }

    /// <summary>.NET asks for the body only when it has a connection, and does not repeat the request after that.</summary>
    private sealed class WatchedContent(string json) : StringContent(json, Encoding.UTF8, "application/json")
    {
        public bool WasSent { get; private set; }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            WasSent = true;
            return base.SerializeToStreamAsync(stream, context, cancellationToken);
        }
    }
}

namespace Stadion.Client;

/// <summary>One URL of the client: what it supports, and whether it works.</summary>
internal sealed class Endpoint(string url, Credentials credentials) : IDisposable
{
    /// <summary>A longer outage may have taken the cluster's matches with it.</summary>
    public const double LongOutageMs = 5000;
    private const double FirstAvoidMs = 2000;
    private const double MaxAvoidMs = 30_000;
    private const double RecentMs = 3000;
    /// <summary>Longer than the time between two failed checks, so that a busy client does not wait for a dead endpoint.</summary>
    private const double SkipMs = 5000;
    private const double RecheckIntervalMs = 1000;
    private const double RecheckLimitMs = 2000;

    private readonly object gate = new();
    private readonly Transport transport = new(url, credentials);
    /// <summary>Refusals do not count, because an allocator that cannot write still gives them.</summary>
    private readonly Activity allocations = new();
    private volatile string[] features = [];
    private volatile bool isDown;
    private double avoidMs = FirstAvoidMs;
    private double failedAt;
    private double downSince;
    private double recheckAt;
    private bool isRechecking;

    public string Url => url;

    /// <summary>Calls try an endpoint last while it is down.</summary>
    public bool IsDown => isDown;

    /// <summary>It has failed repeatedly since its last response.</summary>
    public bool IsSilent { get; set; }

    /// <summary>A call that has found its match elsewhere leaves it out. This expires, because an idle client runs no checks.</summary>
    public bool IsSkipped => IsSilent && Clock.NowMs - Volatile.Read(ref failedAt) < SkipMs;

    /// <summary>One failed lookup only pauses the lookups, because a distant or busy cluster can still give servers.</summary>
    public Home.Pause? LookupPause { get; set; }

    public bool FailedRecently => isDown && Clock.NowMs - Volatile.Read(ref failedAt) < RecentMs;
    public bool IsInLongOutage => isDown && Clock.NowMs - Volatile.Read(ref downSince) >= LongOutageMs;
    public bool HasKeys => Has("idempotency-key");
    public bool CanWait => Has("wait");
    public bool CanExclude => Has("exclude");

    /// <summary>From the header Stadion-Features. False for Agones, and before the first response.</summary>
    public bool Has(string feature) => features.Contains(feature);

    public async Task<Response> SendAsync(Exchange exchange, CancellationToken cancellationToken)
    {
        var response = await transport.SendAsync(exchange, cancellationToken).ConfigureAwait(false);
        if (response.HasServer && exchange.Path.StartsWith(Exchange.AllocationPath, StringComparison.Ordinal)) allocations.Record();
        if (response.Status is < 500 or 501) IsSilent = false;
        // A proxy's own error says nothing about the allocator behind it.
        if (response.Features is not null || response.Status is 200 or 501)
            features = response.Features?.Split(',', StringSplitOptions.TrimEntries) ?? [];
        return response;
    }

    /// <summary>Learns the features, and leaves a connection that is known to work.</summary>
    public async Task<AllocatorException?> ProbeAsync(double limitMs, CancellationToken cancellationToken)
    {
        var end = Clock.NowMs + limitMs;
        for (var isRepeat = false; ; isRepeat = true)
        {
            try
            {
                var response = await SendAsync(new(end - Clock.NowMs), cancellationToken).ConfigureAwait(false);
                // An allocator answers a GET with 501. A gateway that routes only POST answers 403, 404 or 405.
                if (response.Status is not (401 or 429) and (< 500 or 501)) return null;
                var error = response.ToError(url);
                return error is OutcomeUnknownException ? new UnavailableException($"unexpected response: HTTP {response.Status}") { Endpoint = url } : error;
            }
            catch (TransportException error)
            {
                // The connection may have been stale.
                if (error.IsCut && !isRepeat) continue;
                if (error.IsTls) return new NotAuthorizedException($"TLS failed: {error.Message}") { Endpoint = url };
                // In TLS 1.3, this is all that a client sees of a refused certificate. A refused token gets a response.
                if (error.IsCut && new Uri(url).Scheme == "https" && credentials.Current().Token is null)
                    return new NotAuthorizedException("disconnected after the TLS handshake; check the client certificate") { Endpoint = url };
                return new UnavailableException(error.Message) { Endpoint = url };
            }
        }
    }

    public void MarkUp()
    {
        lock (gate) (isDown, avoidMs) = (false, FirstAvoidMs);
    }

    /// <summary>Follows a failed attempt. An endpoint that still gives servers to other calls stays up.</summary>
    public void MarkDown(double attemptStarted)
    {
        if (!allocations.HasStopped(attemptStarted)) return;
        lock (gate)
        {
            failedAt = Clock.NowMs;
            if (isDown) return;
            downSince = failedAt;
            isDown = true;
            recheckAt = failedAt + avoidMs;
            avoidMs = Math.Min(2 * avoidMs, MaxAvoidMs);
        }
    }

    /// <summary>Probes an endpoint that is down in the background, so that no player waits for the result.</summary>
    public async Task RecheckAsync()
    {
        lock (gate)
        {
            if (!isDown || isRechecking || Clock.NowMs < recheckAt) return;
            isRechecking = true;
        }
        var error = await ProbeAsync(RecheckLimitMs, CancellationToken.None).ConfigureAwait(false);
        lock (gate)
        {
            isRechecking = false;
            if (error is null) isDown = false;
            else (failedAt, recheckAt, IsSilent) = (Clock.NowMs, Clock.NowMs + RecheckIntervalMs, isDown);
        }
    }

    public void Dispose() => transport.Dispose();
}

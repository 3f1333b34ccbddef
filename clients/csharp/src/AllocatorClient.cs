using System.Net;
using static Stadion.Client.InvalidRequestException;

namespace Stadion.Client;

/// <summary>Create one and share it, because it holds the connections and remembers which endpoints work. It is thread-safe.</summary>
public sealed class AllocatorClient : IDisposable
{
    private const int MaxMatches = 10_000;

    private readonly ClientOptions options;
    private readonly Endpoint[] endpoints;
    private readonly RetryBudget budget = new();
    /// <summary>Where recent matches got their servers. Starting elsewhere, a repeat could take a second one.</summary>
    private readonly Dictionary<string, (Endpoint Endpoint, string Key)> matches = [];
    private readonly Queue<string> matchesByAge = new();
    private int hasWarned;
    private volatile bool isDisposed;

    /// <summary>Does not connect yet.</summary>
    /// <exception cref="InvalidRequestException">An option is wrong.</exception>
    public AllocatorClient(ClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Check(options.Urls?.Count > 0, "Urls must list at least one URL");
        this.options = options;
        foreach (var url in options.Urls) CheckUrl(url);
        _ = TimeoutMs(options.Timeout);
        var credentials = new Credentials(options);
        endpoints = options.Urls.Select(url => new Endpoint(url, credentials)).ToArray();
    }

    /// <summary>Gets a game server. A request that was sent before the call was cancelled may still take one.</summary>
    /// <exception cref="AllocatorException">Its subclass says why there is no server.</exception>
    public async Task<Allocation> AllocateAsync(AllocateRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ObjectDisposedException.ThrowIf(isDisposed, this);
        var plan = new Plan(request, options.Namespace);
        // Every URL forwards a world to the one cluster of its region.
        var sameCluster = options.SameCluster || (plan.IsWorld && request.Region is not null);
        var allowed = plan.IsWorld && !sameCluster ? FirstEndpoint() : endpoints;
        lock (matches)
            if (matches.TryGetValue(plan.Identity, out var last))
                (allowed, plan) = ([last.Endpoint, .. allowed.Where(each => each != last.Endpoint)], plan with { Key = last.Key });
        var timeoutMs = TimeoutMs(request.Timeout ?? options.Timeout + TimeSpan.FromMilliseconds(plan.WaitMs));
        var result = await new Call(plan, new(allowed, sameCluster, budget, timeoutMs, cancellationToken)).RunAsync().ConfigureAwait(false);
        if (plan.IsMatch) Remember(plan.Identity, result);
        return Allocation.From(result.Body, result.Endpoint.Url);
    }

    /// <summary>Closes the connections. Calls in progress finish first.</summary>
    public void Dispose()
    {
        isDisposed = true;
        foreach (var endpoint in endpoints) endpoint.Dispose();
    }

    private void Remember(string identity, Result result)
    {
        lock (matches)
        {
            if (!matches.ContainsKey(identity)) matchesByAge.Enqueue(identity);
            matches[identity] = (result.Endpoint, result.Key);
            if (matches.Count > MaxMatches) matches.Remove(matchesByAge.Dequeue());
        }
    }

    /// <summary>For a world without a region, to which another cluster would give a second server.</summary>
    private Endpoint[] FirstEndpoint()
    {
        if (endpoints.Length > 1 && Interlocked.Exchange(ref hasWarned, 1) == 0)
            Console.Error.WriteLine(
                $"Stadion.Client: a world without a region uses only the first URL, {endpoints[0].Url}, so a client with another order would split it: "
                + "set Region in the request, or SameCluster if the URLs are replicas of one cluster");
        return [endpoints[0]];
    }

    private static double TimeoutMs(TimeSpan timeout)
    {
        Check(timeout > TimeSpan.Zero && timeout <= TimeSpan.FromDays(1), $"Timeout must be above 0, up to a day: {timeout}");
        return timeout.TotalMilliseconds;
    }

    /// <summary>The errors quote no more of a URL than its host, because the rest may hold a secret.</summary>
    private void CheckUrl(string text)
    {
        Check(Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https", "a URL must be valid, and start with http:// or https://");
        Check(url.UserInfo + url.Query + url.Fragment == "", $"the URL of {url.Authority} must have no user, query or fragment");
        if (url.Scheme == "https") return;
        Check((options.Ca ?? options.CaFile ?? options.CertFile) is null, $"certificates need an https URL for {url.Authority}");
        var isLoopback = url.Host == "localhost" || (IPAddress.TryParse(url.Host, out var address) && IPAddress.IsLoopback(address));
        Check(isLoopback || (options.Token ?? options.TokenFile) is null, $"a token needs an https URL for {url.Authority}, which is not loopback");
    }
}

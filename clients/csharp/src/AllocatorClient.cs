using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using static Stadion.Client.InvalidRequestException;

namespace Stadion.Client;

/// <summary>Create one and share it, because it holds the connections and remembers which endpoints work. It is thread-safe.</summary>
public sealed class AllocatorClient : IDisposable
{
    private const double MaxTimeoutMs = 86_400_000;
    private const int MaxMatches = 10_000;

    private readonly ClientOptions options;
    private readonly Endpoint[] endpoints;
    private readonly RetryBudget budget = new();
    /// <summary>Calls for the matches of a dead cluster must not use up the retries of allocations.</summary>
    private readonly RetryBudget matchBudget = new();
    /// <summary>Where recent matches got their servers, or may have. Starting elsewhere, a repeat could take a second one.</summary>
    private readonly Dictionary<string, Trail> matches = [];
    private readonly Queue<string> matchesByAge = new();
    private readonly CancellationTokenSource disposal = new();
    private int hasWarned;

    /// <summary>Does not connect yet.</summary>
    /// <exception cref="InvalidRequestException">An option is wrong.</exception>
    public AllocatorClient(ClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Check(options.Urls?.Count > 0, "Urls must list at least one URL");
        this.options = options;
        foreach (var url in options.Urls) CheckUrl(url);
        CheckTimeout(options.Timeout.TotalMilliseconds);
        var credentials = new Credentials(options);
        endpoints = options.Urls.Select(url => new Endpoint(url, credentials)).ToArray();
    }

    /// <summary>Gets a game server. A request that was sent before the call was cancelled may still take one.</summary>
    /// <exception cref="AllocatorException">Its subclass says why there is no server.</exception>
    public async Task<Allocation> AllocateAsync(AllocateRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        var plan = new Plan(request, options.Namespace);
        // Every URL forwards a world to the one cluster of its region.
        var sameCluster = options.SameCluster || (plan.IsWorld && request.Region is not null);
        var allowed = plan.IsWorld && !sameCluster ? FirstEndpoint() : endpoints;
        var context = Context(allowed, sameCluster, request.Timeout, cancellationToken, plan.WaitMs + Call.MaxLoads * plan.LoadMs);
        Call call;
        lock (matches) call = new(plan, context with { Budget = budget }, matches.GetValueOrDefault(plan.Identity));
        Result? result = null;
        try
        {
            result = await call.RunAsync().ConfigureAwait(false);
        }
        finally
        {
            KnownServer? server = result is null ? null : new(result.Body.GameServerName, result.Endpoint, result.Body.Region, call.Trail is not null);
            Remember(plan, result is null ? call.Trail : new([result.Endpoint], result.Key, IsUnknown: false, server));
        }
        var (body, endpoint, key) = result;
        var confirmation = plan with { Key = key, Confirms = body.GameServerName, Needs = ["confirm"], Replaces = [], WaitMs = 0, LoadMs = 0 };
        var allocation = body.ToAllocation(endpoint.Url) with
        {
            Namespace = request.Namespace ?? options.Namespace,
            MatchId = request.MatchId ?? "",
            World = request.World ?? "",
        };
        return allocation with
        {
            Confirm = async (timeout, cancellation) =>
            {
                if (!plan.Needs.Contains("claim") || plan.IsDryRun) return;
                // The key may by now belong to a rematch on the same server.
                if (allocation.MatchUid != "" && endpoint.Has("matches"))
                {
                    await ConfirmAsync(allocation, timeout, cancellation).ConfigureAwait(false);
                    return;
                }
                var replicas = options.SameCluster ? endpoints : [endpoint];
                await new Call(confirmation, Context(replicas, sameCluster, timeout, cancellation)).RunAsync().ConfigureAwait(false);
            },
        };
    }

    /// <summary>Stops a match's claim timeout, from any process.</summary>
    /// <exception cref="ServerEndedException">It is too late.</exception>
    /// <exception cref="MatchNotFoundException">The match never ran, or ended long ago.</exception>
    public Task ConfirmAsync(MatchName match, CancellationToken cancellationToken = default) => ConfirmAsync(match, null, cancellationToken);

    /// <inheritdoc cref="ConfirmAsync(MatchName, CancellationToken)"/>
    public Task ConfirmAsync(MatchName match, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        AskAsync("confirm", match, timeout, cancellationToken);

    /// <summary>Where a match runs, or how it ended. Needs the permission <c>read</c>.</summary>
    /// <exception cref="MatchNotFoundException">The match never ran, or ended long ago.</exception>
    public Task<MatchInfo> GetMatchAsync(MatchName match, CancellationToken cancellationToken = default) => GetMatchAsync(match, null, cancellationToken);

    /// <inheritdoc cref="GetMatchAsync(MatchName, CancellationToken)"/>
    public async Task<MatchInfo> GetMatchAsync(MatchName match, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var (body, endpoint) = await AskAsync("get", match, timeout, cancellationToken).ConfigureAwait(false);
        return body.ToMatch(match.Namespace ?? options.Namespace, endpoint.Url);
    }

    /// <summary>Holds seats in one running match, for all the players or none.</summary>
    /// <exception cref="NoServerException">The match cannot take them.</exception>
    /// <exception cref="ServerEndedException">The match has ended.</exception>
    /// <exception cref="MatchNotFoundException">The match never ran, or ended long ago.</exception>
    public Task<MatchInfo> JoinMatchAsync(MatchName match, Seats seats, CancellationToken cancellationToken = default) =>
        JoinMatchAsync(match, seats, null, cancellationToken);

    /// <inheritdoc cref="JoinMatchAsync(MatchName, Seats, CancellationToken)"/>
    public async Task<MatchInfo> JoinMatchAsync(MatchName match, Seats seats, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(seats);
        Plan.CheckSeats(seats);
        var (body, endpoint) = await AskAsync("join", match, timeout, cancellationToken, seats).ConfigureAwait(false);
        return body.ToMatch(match.Namespace ?? options.Namespace, endpoint.Url);
    }

    /// <summary>Shuts a match's server down, unless it hosts other matches too. Needs the permission <c>end</c>.</summary>
    public Task<EndResult> EndMatchAsync(MatchName match, CancellationToken cancellationToken = default) => EndMatchAsync(match, null, cancellationToken);

    /// <inheritdoc cref="EndMatchAsync(MatchName, CancellationToken)"/>
    public async Task<EndResult> EndMatchAsync(MatchName match, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        (await AskAsync("end", match, timeout, cancellationToken).ConfigureAwait(false)).Body.Result ?? EndResult.NotFound;

    /// <summary>Waits until a match has ended and its StopResult is no longer Stopping. The timeout is for each lookup. Needs the permission <c>read</c>.</summary>
    /// <exception cref="MatchNotFoundException">No match has the ID or world. A forgotten match that is named by a result gets Unknown instead.</exception>
    public Task<MatchInfo> WaitForStopAsync(MatchName match, CancellationToken cancellationToken = default) => WaitForStopAsync(match, null, cancellationToken);

    /// <inheritdoc cref="WaitForStopAsync(MatchName, CancellationToken)"/>
    public Task<MatchInfo> WaitForStopAsync(MatchName match, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(match);
        return StopWait.RunAsync(each => GetMatchAsync(each, timeout, cancellationToken), match, match.Namespace ?? options.Namespace, cancellationToken);
    }

    /// <summary>The matches that have not ended. If a cluster fails, it throws after the matches of the others. Needs the permission <c>read</c>.</summary>
    public async IAsyncEnumerable<MatchInfo> ListMatchesAsync(
        ListMatchesRequest? request = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        request ??= new();
        var (@namespace, clusters) = (request.Namespace ?? options.Namespace, Clusters());
        // Clusters with policies also list each other's matches.
        var seen = new HashSet<string>();
        AllocatorException? failure = null;
        foreach (var replicas in clusters)
        {
            var context = Context(replicas, sameCluster: true, request.Timeout, cancellationToken);
            string? pageToken = null;
            do
            {
                var filter = ListFilter(request, @namespace, pageToken);
                (Body Body, Endpoint Endpoint) page;
                try
                {
                    page = await new MatchCall("list", filter, context) { RetriesUnavailable = clusters.Count == 1 }.RunAsync().ConfigureAwait(false);
                }
                catch (AllocatorException error)
                {
                    failure ??= error;
                    break;
                }
                if (page.Body.Unreachable is [var cluster, ..])
                    failure ??= new UnavailableException($"the list lacks the matches of cluster {cluster}")
                    {
                        Reason = "UNAVAILABLE",
                        Endpoint = page.Endpoint.Url,
                        Cluster = cluster,
                    };
                foreach (var match in page.Body.Matches!.Select(each => each.ToMatch(@namespace, page.Endpoint.Url)))
                    if (seen.Add(match.MatchUid)) yield return match;
                pageToken = page.Body.NextPageToken;
            } while (!string.IsNullOrEmpty(pageToken));
        }
        if (failure is not null) throw failure;
    }

    /// <summary>One page of ListMatchesAsync. The token is the previous page's NextPageToken. It throws only if no cluster responds.</summary>
    public async Task<MatchPage> ListMatchesPageAsync(ListMatchesRequest? request = null, string? pageToken = null, CancellationToken cancellationToken = default)
    {
        request ??= new();
        var @namespace = request.Namespace ?? options.Namespace;
        var clusters = Clusters().ConvertAll(replicas => Context(replicas, sameCluster: true, request.Timeout, cancellationToken));
        return await MatchPage.FetchAsync(ListFilter(request, @namespace, pageToken), @namespace, request.PageSize, clusters).ConfigureAwait(false);
    }

    /// <summary>
    /// The ends of the stored results that <paramref name="open"/> returns. It calls that twice a second, and repeats an end until its match is left out.
    /// It throws only if every URL refuses the credentials, or has lacked this call for five minutes. Needs the permission <c>read</c>.
    /// </summary>
    public async IAsyncEnumerable<MatchInfo> EndedMatchesAsync(
        Func<CancellationToken, Task<IEnumerable<MatchName>>> open,
        EndedMatchesOptions? settings = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(open);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, disposal.Token);
        // Its retries must not use up those of confirmations.
        var context = Context(endpoints, options.SameCluster, settings?.Timeout, stop.Token) with { Budget = new() };
        try
        {
            await foreach (var end in new EndWatch(open, options.Namespace, context, settings?.OnError).RunAsync().ConfigureAwait(false))
                yield return end;
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
        }
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <inheritdoc cref="EndedMatchesAsync(Func{CancellationToken, Task{IEnumerable{MatchName}}}, EndedMatchesOptions, CancellationToken)"/>
    public IAsyncEnumerable<MatchInfo> EndedMatchesAsync(
        Func<CancellationToken, Task<IEnumerable<MatchServer>>> open, EndedMatchesOptions? settings = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(open);
        async Task<IEnumerable<MatchName>> NamesAsync(CancellationToken token) =>
            (await open(token).ConfigureAwait(false)).Select(each => each is null ? new() : (MatchName)each);
        return EndedMatchesAsync(NamesAsync, settings, cancellationToken);
    }

    /// <summary>Closes the connections, and ends the loops of EndedMatchesAsync. Other calls in progress finish first.</summary>
    public void Dispose()
    {
        disposal.Cancel();
        foreach (var endpoint in endpoints) endpoint.Dispose();
    }

    /// <summary>The endpoints of each cluster.</summary>
    private List<Endpoint[]> Clusters() => [.. endpoints.Chunk(options.SameCluster ? endpoints.Length : 1)];

    private static JsonObject ListFilter(ListMatchesRequest request, string @namespace, string? pageToken)
    {
        CheckNames(("Namespace", @namespace), ("Fleet", request.Fleet), ("Region", request.Region), ("List", request.List));
        // Without free seats, there is no filter to send.
        var (freeSeats, list) = request.FreeSeats == 0 ? (null, null) : ((int?)request.FreeSeats, request.List);
        return Json.Object(
            ("namespace", @namespace), ("fleet", request.Fleet), ("region", request.Region), ("labels", Json.ToNode(Plan.KeepingNames(request.Labels))),
            ("includeValues", request.IncludeValues), ("freeSeats", freeSeats), ("list", list), ("pageSize", request.PageSize), ("pageToken", pageToken));
    }

    /// <summary>The allocator checks that the fields name one match.</summary>
    private async Task<(Body Body, Endpoint Endpoint)> AskAsync(
        string method, MatchName match, TimeSpan? timeout, CancellationToken cancellationToken, Seats? seats = null)
    {
        ArgumentNullException.ThrowIfNull(match);
        var (@namespace, fleet, matchId, world) = (match.Namespace ?? options.Namespace, match.Fleet, match.MatchId, match.World);
        // A result's region is empty unless its request had several clusters.
        var region = match.Region == "" ? null : match.Region;
        CheckNames(("Namespace", @namespace), ("Fleet", fleet), ("MatchId", matchId), ("World", world), ("Region", region));
        CheckNames(("Name", match.Name), ("MatchUid", match.MatchUid));
        var isExact = match.MatchUid is not null;
        // Without it, the request would also name the world's next session on that server.
        var isWorldResult = world is not null && match.Name is not null && !string.IsNullOrEmpty(match.Endpoint);
        Check(isExact || !isWorldResult, "the result has no MatchUid: a client in another language may have stored it");
        var sameCluster = options.SameCluster || (world is not null && region is not null);
        var allowed = world is not null && !sameCluster && !isExact ? FirstEndpoint() : endpoints;
        var isAmbiguous = !sameCluster && allowed.Length > 1 && !isExact && matchId is not null && fleet is null;
        Check(method != "end" || !isAmbiguous, "with several clusters, ending a match by its ID needs its Fleet");
        var context = Context([.. allowed.OrderBy(each => each.Url != match.Endpoint)], sameCluster, timeout, cancellationToken);
        var request = Json.Object(
            ("namespace", @namespace), ("fleet", fleet), ("matchId", matchId), ("world", world), ("region", region),
            ("gameServerName", match.Name), ("matchUid", match.MatchUid));
        var namesServer = isExact || match.Name is not null;
        Trail? trail;
        lock (matches) trail = matches.GetValueOrDefault(Plan.IdentityOf(@namespace, fleet, matchId));
        var own = namesServer || world is not null || region is not null ? null : trail?.Server;
        if (seats is not null) return await JoinCall.JoinAsync(request, namesServer, seats, context, own).ConfigureAwait(false);
        return await new MatchCall(method, request, context) { IsExact = namesServer }.RunAsync(own).ConfigureAwait(false);
    }

    private CallContext Context(Endpoint[] allowed, bool sameCluster, TimeSpan? timeout, CancellationToken cancellationToken, double extraMs = 0)
    {
        ObjectDisposedException.ThrowIf(disposal.IsCancellationRequested, this);
        var timeoutMs = timeout?.TotalMilliseconds ?? options.Timeout.TotalMilliseconds + extraMs;
        CheckTimeout(timeoutMs);
        return new(allowed, sameCluster, matchBudget, timeoutMs, cancellationToken);
    }

    private void Remember(Plan plan, Trail? trail)
    {
        if (!plan.IsMatch || plan.IsDryRun || trail is null) return;
        lock (matches)
        {
            if (!matches.ContainsKey(plan.Identity)) matchesByAge.Enqueue(plan.Identity);
            matches[plan.Identity] = trail;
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

    private static void CheckTimeout(double ms) => Check(ms is > 0 and <= MaxTimeoutMs, $"Timeout must be above 0, up to a day: {ms} ms");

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

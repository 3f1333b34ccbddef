using System.Text.Json.Nodes;

namespace Stadion.Client;

/// <summary>The response to a check. Each of its errors is about one entry, or else one cluster.</summary>
internal sealed record CheckBody(Body[]? Ended, string[]? Missing, CheckBody.Error[]? Errors)
{
    public sealed record Error(string? MatchUid, string? Cluster, string? Reason, string? Message);
}

/// <summary>Missing has the matches that no cache has, which have not necessarily ended. Failures has the error of each endpoint, if none has responded.</summary>
internal sealed record CheckResult(string[] Missing, AllocatorException[] Failures);

/// <summary>Asks the allocators which matches of one group have ended.</summary>
internal sealed class MatchCheck(MatchGroup group, CallContext context, Action<string, Body> onEnd, Action<Exception, MatchName> report)
{
    private const int MaxMatchesPerRequest = 500;
    private const int ConcurrentRequests = 8;
    /// <summary>For each round. A lookup can cost a request to the API server.</summary>
    private const int MaxLookups = 10;

    /// <summary>The endpoints whose clusters may have the matches. Only they can say that one is missing.</summary>
    private readonly IReadOnlyList<Endpoint> homes = group.Home is { } home && !context.SameCluster ? [home] : context.Endpoints;

    /// <summary>Without matches, it still finds out whether the endpoints accept the call.</summary>
    public async Task<CheckResult> RunAsync(IEnumerable<string> matchUids)
    {
        var all = new List<CheckResult>();
        foreach (var wave in matchUids.Chunk(MaxMatchesPerRequest).DefaultIfEmpty([]).Chunk(ConcurrentRequests))
            all.AddRange(await Task.WhenAll(wave.Select(CheckBatchAsync)).ConfigureAwait(false));
        return new([.. all.SelectMany(each => each.Missing)], all.TrueForAll(each => each.Failures.Length > 0) ? all[0].Failures : []);
    }

    /// <summary>Asks about some missing matches one by one, because only that call may conclude from absence. A random choice starves none.</summary>
    public Task LookUpAsync(string[] missing)
    {
        Random.Shared.Shuffle(missing);
        return Task.WhenAll(missing.Take(MaxLookups).Select(GetAsync));
    }

    /// <summary>While the home fails, another URL may still lead to the matches, and an end is true whoever reports it.</summary>
    private async Task<CheckResult> CheckBatchAsync(string[] matchUids)
    {
        var (failures, problems) = (new List<AllocatorException>(), new List<AllocatorException>());
        var (missing, hasResponse) = (matchUids, false);
        foreach (var endpoint in context.Endpoints.OrderBy(each => (each.IsDown, each != group.Home)))
        {
            try
            {
                var response = await AskAsync(endpoint, matchUids).ConfigureAwait(false);
                if (!homes.Contains(endpoint)) continue;
                (missing, hasResponse) = ([.. missing.Intersect(response.Missing ?? [])], true);
                if (context.SameCluster || group.Home is not null) break;
            }
            catch (AllocatorException error)
            {
                failures.Add(error);
                if (homes.Contains(endpoint)) problems.Add(error);
            }
        }
        // A replica stands in for the others, and a region need not be known at every URL.
        problems.RemoveAll(each => hasResponse && (context.SameCluster || each.Reason == "UNKNOWN_REGION"));
        foreach (var error in problems) report(error, group.Place.Name);
        return new(problems.Count == 0 ? missing : [], failures.Count == context.Endpoints.Count ? [.. failures] : []);
    }

    /// <summary>Passes on the ends and the problems that the response names.</summary>
    private async Task<CheckBody> AskAsync(Endpoint endpoint, string[] matchUids)
    {
        var matches = new JsonObject(matchUids.Select(each => KeyValuePair.Create(each, (JsonNode?)group.Results[each][0].Name)));
        var response = (await CallAsync("check", Json.Object(("matches", matches), ("source", group.Place.Source)), [endpoint]).ConfigureAwait(false)).Check!;
        foreach (var end in response.Ended!) onEnd(end.MatchUid ?? "", end);
        if (!homes.Contains(endpoint)) return response;
        foreach (var (matchUid, cluster, reason, message) in response.Errors ?? [])
        {
            var error = Response.ForReason(reason, message ?? "") ?? new UnavailableException(message ?? "");
            (error.Reason, error.Endpoint, error.Cluster) = (reason, endpoint.Url, cluster == "" ? null : cluster);
            if (reason == "UNKNOWN_REGION") throw error;
            if (string.IsNullOrEmpty(matchUid)) report(error, group.Place.Name);
            else ReportMatch(error, matchUid);
        }
        return response;
    }

    /// <summary>The request has no match ID, because that would follow a replacement.</summary>
    private async Task GetAsync(string matchUid)
    {
        try
        {
            var request = Json.Object(("gameServerName", group.Results[matchUid][0].Name), ("matchUid", matchUid));
            var match = await CallAsync("get", request, homes).ConfigureAwait(false);
            // Without an outcome, the end is not final yet.
            if (match is { State: MatchState.Ended, Outcome.Length: > 0 }) onEnd(matchUid, match);
        }
        catch (MatchNotFoundException)
        {
            onEnd(matchUid, new() { Outcome = "Unknown", EndReason = "Unknown", StopResult = "Unknown" });
        }
        catch (InvalidRequestException error)
        {
            ReportMatch(error, matchUid);
        }
        catch (AllocatorException error)
        {
            report(error, group.Place.Name);
        }
    }

    private void ReportMatch(AllocatorException error, string matchUid)
    {
        foreach (var result in group.Results.GetValueOrDefault(matchUid) ?? []) report(error, result);
    }

    /// <summary>An outage is not retried, because the next round asks again.</summary>
    private async Task<Body> CallAsync(string method, JsonObject request, IReadOnlyList<Endpoint> endpoints)
    {
        (request["namespace"], request["region"]) = (group.Place.Namespace, group.Place.Region);
        var call = new MatchCall(method, request, context with { Endpoints = endpoints }) { IsExact = true, RetriesUnavailable = false };
        return (await call.RunAsync().ConfigureAwait(false)).Body;
    }
}

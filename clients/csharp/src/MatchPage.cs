using System.Text.Json.Nodes;

namespace Stadion.Client;

/// <summary>One page of the matches of all clusters.</summary>
public sealed record MatchPage
{
    private const int DefaultSize = 100;

    /// <summary>Any page can be shorter than the PageSize.</summary>
    public IReadOnlyList<MatchInfo> Matches { get; init; } = [];

    /// <summary>Empty on the last page.</summary>
    public string NextPageToken { get; init; } = "";

    /// <summary>The clusters and URLs whose matches are missing from this page.</summary>
    public IReadOnlyList<string> Unreachable { get; init; } = [];

    /// <summary>Asks all clusters for the page, and merges their responses. Throws only if none responds.</summary>
    internal static async Task<MatchPage> FetchAsync(JsonObject request, string @namespace, int? size, List<CallContext> clusters)
    {
        async Task<(Body? Body, string Url, AllocatorException? Error)> AskAsync(CallContext context)
        {
            try
            {
                var call = new MatchCall("list", request.DeepClone().AsObject(), context) { RetriesUnavailable = clusters.Count == 1 };
                var (body, endpoint) = await call.RunAsync().ConfigureAwait(false);
                return (body, endpoint.Url, null);
            }
            catch (AllocatorException error)
            {
                return (null, context.Endpoints[0].Url, error);
            }
        }

        var replies = await Task.WhenAll(clusters.Select(AskAsync)).ConfigureAwait(false);
        if (replies.All(each => each.Body is null)) throw replies[0].Error!;
        // Beyond the lowest token, a cluster has matches that it has not listed yet.
        var end = replies.Select(each => each.Body?.NextPageToken).Where(token => token?.Length > 0).Min(StringComparer.Ordinal);
        // Clusters with policies also list each other's matches.
        var all = replies
            .SelectMany(reply => (reply.Body?.Matches ?? []).Select(each => each.ToMatch(@namespace, reply.Url)))
            .Where(each => end is null || string.CompareOrdinal(PositionOf(each), end) <= 0)
            .DistinctBy(PositionOf)
            .OrderBy(PositionOf, StringComparer.Ordinal)
            .ToList();
        var matches = all.Take(size > 0 ? size.Value : DefaultSize).ToList();
        return new()
        {
            Matches = matches,
            NextPageToken = matches.Count < all.Count ? PositionOf(matches[^1]) : end ?? "",
            Unreachable = [.. replies.SelectMany(each => each.Body is null ? [each.Url] : each.Body.Unreachable ?? []).Distinct()],
        };
    }

    /// <summary>Every cluster lists its matches in this order, and takes any position as a page token.</summary>
    private static string PositionOf(MatchInfo match) => $"{match.Name}/{match.MatchUid.Split('/')[0]}";
}

namespace Stadion.Client;

/// <summary>Where results are checked.</summary>
internal sealed record Place(string Endpoint, string Namespace, string Region, string Source = "")
{
    public MatchName Name => new() { Endpoint = Given(Endpoint), Namespace = Namespace, Region = Given(Region), Source = Given(Source) };

    private static string? Given(string text) => text == "" ? null : text;
}

/// <summary>The results that a backend believes open in one place. Home is the endpoint that returned them, if they say so.</summary>
internal sealed record MatchGroup(Place Place, Endpoint? Home)
{
    /// <summary>Longer than any name that an allocator gives. A much longer one could make it refuse the whole request.</summary>
    private const int MaxNameLength = 255;

    /// <summary>By MatchUid. Rooms on a shared server have the same one.</summary>
    public Dictionary<string, List<MatchName>> Results { get; } = [];

    /// <summary>Reports the results that cannot be checked, and leaves them out.</summary>
    public static Dictionary<Place, MatchGroup> ToGroups(
        IEnumerable<MatchName?> results, string defaultNamespace, IReadOnlyList<Endpoint> endpoints, Action<Exception, MatchName> report)
    {
        var groups = new Dictionary<Place, MatchGroup>();
        foreach (var result in results)
        {
            if (result is not { Name.Length: > 0 and <= MaxNameLength, MatchUid.Length: > 0 and <= MaxNameLength })
            {
                const string Message = "the result has no valid Name or MatchUid: a client in another language may have stored it";
                report(new InvalidRequestException(Message), result ?? new());
                continue;
            }
            var @namespace = string.IsNullOrEmpty(result.Namespace) ? defaultNamespace : result.Namespace;
            var place = new Place(result.Endpoint ?? "", @namespace, result.Region ?? "", result.Source ?? "");
            if (!groups.TryGetValue(place, out var group))
                groups[place] = group = new(place, endpoints.FirstOrDefault(each => Transport.BaseOf(each.Url) == Transport.BaseOf(place.Endpoint)));
            if (!group.Results.TryGetValue(result.MatchUid, out var same)) group.Results[result.MatchUid] = [result];
            else if (same[0].Name != result.Name)
                report(new InvalidRequestException($"another result has this MatchUid, and the name {same[0].Name}"), result);
            else if (!same.Exists(each => each.MatchId == result.MatchId)) same.Add(result);
        }
        foreach (var (place, _) in groups.Values.Where(each => each.Home is null && each.Place.Endpoint != "").ToList())
        {
            // Any other cluster would say that it does not have these matches, although they may be running.
            const string Message = "the results' endpoint is not a URL of this client: add it, or change it in the results";
            report(new InvalidRequestException(Message) { Reason = "UNKNOWN_ENDPOINT", Endpoint = place.Endpoint }, place.Name);
            groups.Remove(place);
        }
        return groups;
    }
}

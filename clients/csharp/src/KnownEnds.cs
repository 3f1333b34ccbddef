namespace Stadion.Client;

/// <summary>
/// Owns the ends of the matches that the backend names. A match's first end wins, so an outcome never changes.
/// An end is forgotten with the first round that does not name its match.
/// </summary>
internal sealed class KnownEnds
{
    private Dictionary<Place, MatchGroup> groups = [];
    private Dictionary<(Place Place, string MatchUid), Body> ends = [];

    /// <summary>Starts a round with these results.</summary>
    public void Prune(Dictionary<Place, MatchGroup> named)
    {
        groups = named;
        ends = ends.Where(each => IsNamed(each.Key.Place, each.Key.MatchUid)).ToDictionary();
    }

    /// <summary>The matches that still need a check.</summary>
    public List<string> UnknownIn(MatchGroup group) => [.. group.Results.Keys.Where(each => !ends.ContainsKey((group.Place, each)))];

    /// <summary>Returns the end of each of the match's results. Returns none if the match has an end, or is not named.</summary>
    public IEnumerable<MatchInfo> Add(Place place, string matchUid, Body end) =>
        IsNamed(place, matchUid) && ends.TryAdd((place, matchUid), end) ? ToEnds(groups[place], matchUid, end) : [];

    public IEnumerable<MatchInfo> All() => ends.SelectMany(each => ToEnds(groups[each.Key.Place], each.Key.MatchUid, each.Value));

    private bool IsNamed(Place place, string matchUid) => groups.TryGetValue(place, out var group) && group.Results.ContainsKey(matchUid);

    private static IEnumerable<MatchInfo> ToEnds(MatchGroup group, string matchUid, Body end)
    {
        var ended = end.ToMatch(group.Place.Namespace, group.Place.Endpoint);
        return group.Results[matchUid].Select(result => ended with
        {
            Outcome = ended.Outcome ?? MatchOutcome.Unknown,
            Name = result.Name!,
            MatchUid = matchUid,
            MatchId = result.MatchId ?? "",
            Fleet = result.Fleet ?? ended.Fleet,
            World = result.World ?? ended.World,
            Region = result.Region ?? ended.Region,
        });
    }
}

namespace Stadion.Client;

/// <summary>Needs MatchId, World, or Name with MatchUid. A result converts to one, also after it was stored as JSON.</summary>
public sealed record MatchName
{
    public string? MatchId { get; init; }

    /// <summary>Required if several fleets use the ID.</summary>
    public string? Fleet { get; init; }

    public string? World { get; init; }

    /// <summary>Asks only the clusters of this region.</summary>
    public string? Region { get; init; }

    /// <summary>Default: the client's.</summary>
    public string? Namespace { get; init; }

    /// <summary>Only on this server.</summary>
    public string? Name { get; init; }

    /// <summary>Only this match, even if its ID or world is used again.</summary>
    public string? MatchUid { get; init; }

    /// <summary>The URL to ask first. It is ignored unless it is one of the client's.</summary>
    public string? Endpoint { get; init; }

    /// <summary>That of an Allocation. Only EndedMatchesAsync uses it, and Equals ignores it.</summary>
    public string? Source { get; init; }

    private object Identity => (MatchId, Fleet, World, Region, Namespace, Name, MatchUid, Endpoint);

    public bool Equals(MatchName? other) => Identity.Equals(other?.Identity);

    public override int GetHashCode() => Identity.GetHashCode();

    public static implicit operator MatchName(MatchServer result)
    {
        ArgumentNullException.ThrowIfNull(result);
        static string? Given(string text) => text == "" ? null : text;
        return new()
        {
            MatchId = Given(result.MatchId),
            Fleet = Given(result.Fleet),
            World = Given(result.World),
            Region = Given(result.Region),
            Namespace = Given(result.Namespace),
            // A result without its server's name is refused, because it would also name that server's replacement.
            Name = result.Name ?? "",
            MatchUid = Given(result.MatchUid),
            Endpoint = result.Endpoint,
            Source = result is Allocation allocation ? Given(allocation.Source) : null,
        };
    }
}

public sealed record ListMatchesRequest
{
    public string? Fleet { get; init; }
    public string? Region { get; init; }

    /// <summary>Default: the client's.</summary>
    public string? Namespace { get; init; }

    /// <summary>A match must have all of these.</summary>
    public IReadOnlyDictionary<string, string>? Labels { get; init; }

    /// <summary>The values of lists are left out by default, because seats are join tickets.</summary>
    public bool IncludeValues { get; init; }

    /// <summary>Only the matches that can take this many more players in List.</summary>
    public int FreeSeats { get; init; }

    /// <summary>For FreeSeats. Default: <c>players</c>.</summary>
    public string? List { get; init; }

    /// <summary>Default: 100. At most 500.</summary>
    public int? PageSize { get; init; }

    /// <summary>For each page. Default: the client's.</summary>
    public TimeSpan? Timeout { get; init; }
}

public sealed record EndedMatchesOptions
{
    /// <summary>
    /// Gets each problem that keeps results open, about once a minute while it lasts. The second argument names one result, or the
    /// endpoint, namespace and region of several. It is empty if the results could not be read. The default writes to standard error.
    /// </summary>
    public Action<Exception, MatchName>? OnError { get; init; }

    /// <summary>For each request, and for each call of the function that returns the results. Default: the client's.</summary>
    public TimeSpan? Timeout { get; init; }
}

namespace Stadion.Client;

/// <summary>
/// Owns what one join knows of its endpoints, and decides which it may ask. It sends nothing.
/// An endpoint that has lost a request is in doubt: it may hold the seats, until it says that the match is gone.
/// Meanwhile the join tries no other cluster's server, and fails with that loss instead of any refusal but full or gone.
/// </summary>
internal sealed class JoinState(MatchCall call, CallContext context)
{
    /// <summary>The endpoints that are worth another attempt.</summary>
    private readonly List<Endpoint> open = [.. context.Endpoints];
    private readonly Dictionary<Endpoint, AllocatorException> errors = [], inDoubt = [];
    /// <summary>An error that no other endpoint can change.</summary>
    private AllocatorException? final;

    /// <summary>It takes the place of a refusal, which would tell the caller that nothing is held.</summary>
    private AllocatorException? Loss => inDoubt.Values.FirstOrDefault();

    public static bool IsGone(AllocatorException error) => error is ServerEndedException or MatchNotFoundException;

    /// <summary>The endpoints of the next round. Those that are down come last.</summary>
    public List<Endpoint> Candidates() => [.. open.Where(MayAsk).OrderBy(each => each.IsDown)];

    public bool MayAsk(Endpoint endpoint)
    {
        // Another cluster could have a second server for the ID.
        var stays = inDoubt.Count > 0 && call.AsksAll;
        return final is null && open.Contains(endpoint) && (!stays || inDoubt.ContainsKey(endpoint));
    }

    public IEnumerable<AllocatorException?> LastErrors() => Candidates().Select(errors.GetValueOrDefault);

    public void Record(Endpoint endpoint, AllocatorException error)
    {
        errors[endpoint] = error;
        if (!MatchCall.IsOutage(error)) open.Remove(endpoint);
        if (error is OutcomeUnknownException) inDoubt[endpoint] = error;
        if (IsGone(error)) inDoubt.Remove(endpoint);
        var isGoneEverywhere = context.SameCluster ? IsGone(error) : call.IsExact && error is ServerEndedException;
        // Players who hold seats are never refused as too many.
        if (error.Reason == "MATCH_FULL" || isGoneEverywhere) final = error;
        else if (error is NoServerException || error.Reason == "INVALID_REQUEST") final = Loss ?? error;
    }

    /// <summary>The join's error, once it has no candidates or no time left.</summary>
    public AllocatorException Failure() =>
        final ?? Loss ?? MatchCall.DoubtAmong(errors.Values) ?? errors.Values.FirstOrDefault(IsGone) ?? errors.Values.First();
}

using System.Text.Json.Nodes;
using Answer = (Stadion.Client.Body Body, Stadion.Client.Endpoint Endpoint);

namespace Stadion.Client;

/// <summary>One call of JoinMatchAsync. It asks one endpoint at a time, so that no two clusters hold the seats.</summary>
internal sealed class JoinCall(JsonObject request, bool isExact, CallContext context, double deadline)
{
    /// <summary>The allocator holds a request for a loading match. This paces the repeats if it does not.</summary>
    private const double MinLoadRepeatMs = 100;

    private readonly MatchCall call = new("join", request, context) { IsExact = isExact };
    /// <summary>The endpoints that are worth another attempt.</summary>
    private readonly List<Endpoint> open = [.. context.Endpoints];
    private readonly Dictionary<Endpoint, AllocatorException> errors = [];
    /// <summary>Where the seats may be held.</summary>
    private readonly Dictionary<Endpoint, AllocatorException> unknown = [];

    private double RemainingMs => Math.Max(1, deadline - Clock.NowMs);

    /// <summary>Name is the request without its seats. Own is the server that this client got for the ID.</summary>
    public static async Task<Answer> JoinAsync(JsonObject name, bool isExact, Seats seats, CallContext context, KnownServer? own)
    {
        var (deadline, request) = (Clock.NowMs + context.TimeoutMs, name.DeepClone().AsObject());
        (request["players"], request["list"], request["holdSeconds"]) = (Json.ToNode(seats.Players), seats.List, Plan.Seconds(seats.Hold));
        var asGiven = new JoinCall(request, isExact, context, deadline);
        if (!asGiven.call.AsksAll) return await asGiven.RunAsync().ConfigureAwait(false);
        // Separate clusters do not know each other's servers, and each would seat the players on its own.
        var refusals = new Dictionary<string, AllocatorException>();
        while (true)
        {
            var lookup = new MatchCall("resolve", name, context with { TimeoutMs = deadline - Clock.NowMs });
            var (found, endpoint) = await lookup.RunAsync(own).ConfigureAwait(false);
            var matchUid = found.Servers?.FirstOrDefault(each => each.State == "Running" && each.GameServerName == found.GameServerName)?.MatchUid;
            // Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
            if (matchUid is null) return await asGiven.RunAsync().ConfigureAwait(false);
            if (refusals.TryGetValue(matchUid, out var refusal)) throw refusal;
            var exact = request.DeepClone().AsObject();
            (exact["gameServerName"], exact["matchUid"]) = (found.GameServerName, matchUid);
            try
            {
                return await new JoinCall(exact, isExact: true, context with { Endpoints = [endpoint] }, deadline).RunAsync().ConfigureAwait(false);
            }
            catch (AllocatorException error) when (IsGone(error))
            {
                // The server may just have been replaced.
                refusals[matchUid] = error;
            }
        }
    }

    private async Task<Answer> RunAsync()
    {
        for (var round = 0; Queue().Count > 0; round++)
        {
            var lastErrors = Queue().Select(errors.GetValueOrDefault);
            if (round > 0 && !await context.Budget.PauseAsync(round, lastErrors, deadline, context.Cancellation).ConfigureAwait(false)) break;
            foreach (var endpoint in context.Endpoints) _ = endpoint.RecheckAsync();
            foreach (var endpoint in Queue().Where(each => Queue().Contains(each)))
            {
                var outcome = await AttemptAsync(endpoint, round).ConfigureAwait(false);
                if (outcome is Body body)
                {
                    context.Budget.Earn();
                    return (body, endpoint);
                }
                Note(endpoint, (AllocatorException)outcome);
            }
        }
        throw UnlessUnknown(MatchCall.DoubtAmong(errors.Values) ?? errors.Values.FirstOrDefault(IsGone) ?? errors.Values.First());
    }

    /// <summary>Once a cluster may hold the seats, the call stays there if another could have a second server for the ID.</summary>
    private List<Endpoint> Queue() => [.. open.Where(each => unknown.Count == 0 || !call.AsksAll || unknown.ContainsKey(each)).OrderBy(each => each.IsDown)];

    /// <summary>Repeats the request while the match loads, and once if its connection may have been stale.</summary>
    private async Task<object> AttemptAsync(Endpoint endpoint, int round)
    {
        var isLastChance = round > 0 && Queue().Count == 1;
        var limitMs = isLastChance ? RemainingMs : Math.Min(RemainingMs / 2, Call.FirstAttemptMs * Math.Pow(2, round));
        for (var hasRepeated = false; ;)
        {
            var started = Clock.NowMs;
            var outcome = await call.AskAsync(endpoint, started + limitMs).ConfigureAwait(false);
            var elapsedMs = Clock.NowMs - started;
            if (outcome is OutcomeUnknownException lost) unknown[endpoint] = lost;
            if (outcome is NoServerException { IsLoading: true } && RemainingMs >= Call.FairTimeoutMs)
            {
                await Task.Delay((int)Math.Max(0, MinLoadRepeatMs - elapsedMs), context.Cancellation).ConfigureAwait(false);
                limitMs = Math.Min(RemainingMs, Call.FirstAttemptMs);
            }
            else if (outcome is OutcomeUnknownException && !hasRepeated && elapsedMs < limitMs / 2)
            {
                (hasRepeated, limitMs) = (true, Math.Min(RemainingMs, limitMs));
            }
            else
            {
                if (MatchCall.IsUnreachable(outcome) && context.TimeoutMs >= Call.FairTimeoutMs) endpoint.MarkDown(started);
                return outcome;
            }
        }
    }

    /// <summary>Throws an error that no other endpoint can change.</summary>
    private void Note(Endpoint endpoint, AllocatorException error)
    {
        // Players who hold seats are never refused as too many.
        if (error.Reason == "MATCH_FULL") throw error;
        if (error is NoServerException || error.Reason == "INVALID_REQUEST") throw UnlessUnknown(error);
        if (IsGone(error) && (context.SameCluster || (isExact && error is ServerEndedException))) throw error;
        if (IsGone(error)) unknown.Remove(endpoint);
        if (!MatchCall.IsOutage(error)) open.Remove(endpoint);
        errors[endpoint] = error;
    }

    /// <summary>A refusal would tell the caller that nothing is held.</summary>
    private AllocatorException UnlessUnknown(AllocatorException refusal) => unknown.Values.FirstOrDefault(refusal);

    private static bool IsGone(AllocatorException error) => error is ServerEndedException or MatchNotFoundException;
}

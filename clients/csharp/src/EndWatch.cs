using System.Threading.Channels;

namespace Stadion.Client;

/// <summary>
/// The loop of EndedMatchesAsync. Checks run in the background, so that one silent region delays no other's ends.
/// They only add news, so nothing else needs a lock.
/// </summary>
internal sealed class EndWatch(
    Func<CancellationToken, Task<IEnumerable<MatchName>>> open, string ownNamespace, CallContext context, Action<Exception, MatchName>? onError)
{
    private const double RoundMs = 500;
    /// <summary>A problem that lasts is reported again after this time.</summary>
    private const double ReportMs = 60_000;
    /// <summary>One refusal may come from an allocator that is stopping, or from credentials that are being rotated.</summary>
    private const double RefusedMs = 1000;
    /// <summary>Long enough for an upgrade that began with the backend.</summary>
    private const double UnsupportedMs = 300_000;

    /// <summary>What the checks have found, as functions for the loop to call. Each returns the ends to pass on.</summary>
    private readonly Channel<Func<IEnumerable<MatchInfo>>> news = Channel.CreateUnbounded<Func<IEnumerable<MatchInfo>>>();
    /// <summary>The groups that have a check in progress, and those that have lookups.</summary>
    private readonly HashSet<Place> checking = [], lookingUp = [];
    /// <summary>The namespaces for which every endpoint refuses the call. Error is set once that has lasted too long.</summary>
    private readonly Dictionary<string, (double Since, AllocatorException? Error)> refused = [];
    private readonly HashSet<object> reported = [];
    private double reportedSince = Clock.NowMs;
    /// <summary>The results of this round.</summary>
    private Dictionary<Place, MatchGroup> groups = [];
    /// <summary>Their ends. An end that repeats is not asked for again, so it never changes.</summary>
    private Dictionary<(Place Place, string MatchUid), Body> ends = [];

    private bool IsStopped => context.Cancellation.IsCancellationRequested;

    /// <summary>Ends without an exception when the context is cancelled.</summary>
    public async IAsyncEnumerable<MatchInfo> RunAsync()
    {
        while (!IsStopped)
        {
            var roundEnd = Clock.NowMs + RoundMs;
            foreach (var end in StartRound(await ReadGroupsAsync().ConfigureAwait(false)).TakeWhile(_ => !IsStopped)) yield return end;
            do
            {
                for (var left = news.Reader.Count; left > 0 && !IsStopped && news.Reader.TryRead(out var next); left--)
                    foreach (var end in next().TakeWhile(_ => !IsStopped)) yield return end;
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
                limit.CancelAfter((int)Math.Max(0, Math.Ceiling(roundEnd - Clock.NowMs)));
                await ((Task)news.Reader.WaitToReadAsync(limit.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            } while (!IsStopped && Clock.NowMs < roundEnd);
        }
    }

    private void Tell(Action action) => news.Writer.TryWrite(() =>
    {
        action();
        return [];
    });

    private void Report(Exception error, MatchName about) => Tell(() =>
    {
        if (Clock.NowMs - reportedSince >= ReportMs)
        {
            reported.Clear();
            reportedSince = Clock.NowMs;
        }
        var details = error as AllocatorException;
        if (!reported.Add((error.GetType(), details?.Reason, details?.Endpoint, details?.Cluster, about))) return;
        if (onError is null) Console.Error.WriteLine($"Stadion.Client: EndedMatchesAsync cannot check {about}: {error.Message}");
        else onError(error, about);
    });

    /// <summary>A call that fails or hangs names no match.</summary>
    private async Task<Dictionary<Place, MatchGroup>> ReadGroupsAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
        limit.CancelAfter(TimeSpan.FromMilliseconds(context.TimeoutMs));
        try
        {
            return MatchGroup.ToGroups(await open(limit.Token).WaitAsync(limit.Token).ConfigureAwait(false), ownNamespace, context.Endpoints, Report);
        }
        catch (Exception error)
        {
            Report(limit.IsCancellationRequested ? new TimeoutException($"the open matches were not returned within {context.TimeoutMs} ms") : error, new());
            return [];
        }
    }

    /// <summary>Returns the ends that repeat. They come before the news, because a late response may have brought another end.</summary>
    private List<MatchInfo> StartRound(Dictionary<Place, MatchGroup> next)
    {
        if (IsStopped) return [];
        var known = ends;
        (groups, ends) = (next, []);
        foreach (var (place, group) in groups)
            if (group.Results.Keys.Where(each => !known.ContainsKey((place, each))).ToList() is [_, ..] unknown) StartCheck(group, unknown);
        ThrowIfRefused();
        return [.. known.SelectMany(each => EndsOf(each.Key.Place, each.Key.MatchUid, each.Value))];
    }

    /// <summary>A refusal for one namespace may only mean that a result is wrong, so the client's own must be refused too.</summary>
    private void ThrowIfRefused()
    {
        var named = groups.Keys.Select(each => each.Namespace).ToHashSet();
        foreach (var each in refused.Keys.Except([.. named, ownNamespace]).ToList()) refused.Remove(each);
        if (named.Count == 0 || !named.All(refused.ContainsKey)) return;
        if (refused.GetValueOrDefault(ownNamespace).Error is { } error && refused.Values.All(each => each.Error is not null)) throw error;
        if (!named.Contains(ownNamespace)) StartCheck(new(new("", ownNamespace, ""), null), []);
    }

    /// <summary>Runs the work in the background, unless that of an earlier round still runs.</summary>
    private void Start(HashSet<Place> running, Place place, Func<Task> work)
    {
        if (!running.Add(place)) return;
        var task = Task.Run(work);
        task.ConfigureAwait(false).GetAwaiter().OnCompleted(() => Tell(() =>
        {
            running.Remove(place);
            if (!IsStopped) task.GetAwaiter().GetResult();
        }));
    }

    private void StartCheck(MatchGroup group, List<string> matchUids) => Start(checking, group.Place, async () =>
    {
        var check = new MatchCheck(group, context, (matchUid, end) => news.Writer.TryWrite(() => EndsOf(group.Place, matchUid, end)), Report);
        var (missing, failures) = await check.RunAsync(matchUids).ConfigureAwait(false);
        Tell(() =>
        {
            if (missing.Length > 0) Start(lookingUp, group.Place, () => check.LookUpAsync(missing));
            NoteRefusals(group.Place.Namespace, failures);
        });
    });

    private void NoteRefusals(string @namespace, AllocatorException[] failures)
    {
        // Without a reason, it is from a gateway that does not route the call.
        static bool LacksCall(AllocatorException error) => error is InvalidRequestException { Reason: null or "UNSUPPORTED" };
        var since = refused.Remove(@namespace, out var last) ? last.Since : Clock.NowMs;
        if (failures.Length == 0 || !failures.All(each => each is NotAuthorizedException || LacksCall(each))) return;
        var isFinal = Clock.NowMs - since >= (failures.Any(LacksCall) ? UnsupportedMs : RefusedMs);
        refused[@namespace] = (since, isFinal ? failures[0] : null);
    }

    /// <summary>Gives each end of this round's results once.</summary>
    private IEnumerable<MatchInfo> EndsOf(Place place, string matchUid, Body end)
    {
        if (groups.GetValueOrDefault(place)?.Results.GetValueOrDefault(matchUid) is not { } results || !ends.TryAdd((place, matchUid), end)) return [];
        var ended = end.ToMatch(place.Namespace, place.Endpoint);
        return results.Select(result => ended with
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

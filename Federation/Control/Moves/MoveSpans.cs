using System.Diagnostics;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;

namespace Federation.Control.Moves;

/// <summary>
/// Records a span for each move that this process begins, and one for each of its phases. Other regions do the work and learn of it from the ledger, so the spans show what
/// the ledger says.
/// </summary>
internal static class MoveSpans
{
    /// <summary>Each of these moves is examined at each change of the ledger, and a failover can begin thousands.</summary>
    private const int MaxFollowed = 100;

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(10);
    private static int _followed;

    /// <summary>Follows the move that a command has begun, if there is one. Returns the reply at once.</summary>
    public static FederationReply Follow(FederationCommand command, FederationReply reply, IFederationView ledger, Clock clock)
    {
        if (Spans.AreExported && command is FederationCommand.MoveTopic or FederationCommand.FailOverTopic && reply.Topic is { Move: { } move } topic)
        {
            _ = FollowAsync(topic, move, ledger, clock);
        }

        return reply;
    }

    private static async Task FollowAsync(FederatedTopic topic, TopicMove begun, IFederationView ledger, Clock clock)
    {
        TopicMove? MoveIn(FederationImage image) =>
            image.Topics.GetValueOrDefault(topic.ClusterName)?.Move is { } move && (move.To, move.StartedMs) == (begun.To, begun.StartedMs) ? move : null;

        try
        {
            using var span = Interlocked.Increment(ref _followed) > MaxFollowed ? null : Spans.Start(begun.IsFailover ? "fail over" : "move home");
            if (span is null)
            {
                return;
            }

            span.SetTag("federation.tenant", topic.Tenant.Name).SetTag("federation.topic", topic.Name).SetTag("federation.from", begun.From.Name).SetTag("federation.to", begun.To.Name);
            using var late = new CancellationTokenSource(MaxDuration, clock.Provider);
            for (var move = begun; move is { Phase: var phase } && !late.IsCancellationRequested; move = MoveIn(ledger.Image))
            {
                using (Spans.Start(phase.ToString().ToLowerInvariant()))
                {
                    await ledger.UntilAsync(image => MoveIn(image)?.Phase != phase, late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }

            if (late.IsCancellationRequested || ledger.Image.Topics.GetValueOrDefault(topic.ClusterName)?.Home != begun.To)
            {
                span.SetStatus(ActivityStatusCode.Error, late.IsCancellationRequested ? "the move has not ended yet" : "the move was cancelled or replaced");
            }
        }
        finally
        {
            Interlocked.Decrement(ref _followed);
        }
    }
}

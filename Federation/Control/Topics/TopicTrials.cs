using Federation.Core.Homes;
using Protocol.Wire;

namespace Federation.Control.Topics;

/// <summary>
/// Asks a cluster whether it would create topics. Those that wait for a request share the next one. So the topics of a large file reach
/// the ledger together, and share its commits too. Thread-safe.
/// </summary>
internal sealed class TopicTrials(ClusterAdmin cluster)
{
    private readonly SemaphoreSlim _turn = new(1, 1);
    private readonly Lock _gate = new();
    private readonly List<Trial> _waiting = [];

    /// <summary>See <see cref="ClusterAdmin.CreateAsync"/>.</summary>
    public async Task<(ErrorCode Error, string? Message, Guid Id)> TryAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var own = new Trial(topic);
        lock (_gate)
        {
            _waiting.Add(own);
        }

        try
        {
            await _turn.WaitAsync(cancel).ConfigureAwait(false);
            try
            {
                return own.Result ?? await AskAsync(own, cancel).ConfigureAwait(false);
            }
            finally
            {
                _turn.Release();
            }
        }
        finally
        {
            lock (_gate)
            {
                _waiting.Remove(own);
            }
        }
    }

    /// <summary>If the request fails, the others ask again in their turn.</summary>
    private async Task<(ErrorCode, string?, Guid)> AskAsync(Trial own, CancellationToken cancel)
    {
        List<Trial> batch;
        lock (_gate)
        {
            var open = _waiting.Where(static trial => trial.Result is null).Prepend(own)
                .DistinctBy(static trial => trial.Topic.ClusterName);
            batch = ClusterAdmin.InBatches(open, static trial => trial.Topic).First();
        }

        var results = await cluster.CreateAsync(batch.ConvertAll(static trial => trial.Topic), validateOnly: true, cancel)
            .ConfigureAwait(false);
        batch.ForEach(trial => trial.Result = results[trial.Topic.ClusterName]);
        return own.Result!.Value;
    }

    private sealed class Trial(FederatedTopic topic)
    {
        public FederatedTopic Topic => topic;

        /// <summary>Only the caller whose turn it is uses this.</summary>
        public (ErrorCode Error, string? Message, Guid Id)? Result { get; set; }
    }
}

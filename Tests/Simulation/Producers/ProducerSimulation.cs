using Broker.Core.Append;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Simulation.Producers;

/// <summary>
/// An idempotent producer with up to five requests in flight, while its partition gets a new home that lacks the old home's last batches. The producer behaves like
/// librdkafka or like the Java client. The homes' decisions are production code. The same seed always gives the same run.
/// </summary>
/// <param name="isHasty">Plants a bug: the new home accepts the first batch that arrives after a gap.</param>
/// <param name="isCutOff">
/// The old home is not lost but cut off, and still accepts writes. The client does not compare leader epochs, so some of its requests go to the old home again.
/// </param>
internal sealed class ProducerSimulation(ulong seed, bool isHasty = false, bool isCutOff = false)
{
    private const long ProducerId = 5;
    private const int OldEpoch = 1;
    private const int NewEpoch = 100;
    private const int MaxInFlight = 5;
    private readonly Prng _prng = new(seed);
    private readonly Home _old = new(OldEpoch);
    private readonly Home _new = new(NewEpoch);
    private readonly List<Sent> _unacknowledged = [];
    private readonly Queue<Request> _inFlight = new();
    private bool _isJava;
    private bool _isDraining;
    private bool _isLost;
    private bool _isNewHomeKnown;
    private int _next;

    /// <summary>Records that the new home lacks, and that the producer did not send again.</summary>
    public int Lost { get; private set; }

    /// <summary>Returns what is wrong, or null.</summary>
    public string? Run()
    {
        _isJava = _prng.Chance(0.5);
        var failover = 5 + _prng.Next(60);
        for (var step = 0; step < 600; step++)
        {
            if (step == failover)
            {
                _isLost = true;
                _old.Log.SkipLast(_prng.Next(5)).ToList().ForEach(batch => _new.Append(batch, OldEpoch));
            }

            _isNewHomeKnown |= _isLost && _prng.Chance(0.2);
            foreach (var request in _inFlight.Where(_ => _prng.Chance(0.15)))
            {
                // The gateway notices at some time that the lost home does not answer.
                request.Answer ??= ErrorCode.NotLeaderOrFollower;
            }

            while (_inFlight.TryPeek(out var first) && first.Answer is { } answer && _prng.Chance(0.7))
            {
                _inFlight.Dequeue();
                if (WhyWrong(first.Batch, answer) is { } wrong)
                {
                    return $"step {step}: {wrong}";
                }
            }

            _isDraining &= _inFlight.Count > 0;
            if (!_isDraining && _inFlight.Count < MaxInFlight && Choose(mayBegin: step < 150) is { } batch)
            {
                batch.IsInFlight = true;
                _inFlight.Enqueue(new(batch) { Answer = Send(batch) });
            }
        }

        return WhyNotSettled();
    }

    /// <summary>Returns the answer; null if there will be none for a while.</summary>
    private ErrorCode? Send(Sent batch)
    {
        // A cut-off home that does not know the producer accepts any sequence, and the producer can then fail at the new home.
        if (_isNewHomeKnown && !(isCutOff && _old.Log.Count > 0 && _prng.Chance(0.2)))
        {
            return _new.Take(batch, isHasty);
        }

        if (_isLost && !isCutOff)
        {
            return null;
        }

        // The gateway of a region that is cut off changes this error.
        var answer = _old.Take(batch, isHasty: false);
        return _isLost && answer == ErrorCode.OutOfOrderSequenceNumber ? ErrorCode.NotLeaderOrFollower : answer;
    }

    /// <summary>
    /// The batch that the producer sends next. After an error, the Java client retries only the first unacknowledged batch. librdkafka waits until no request is in
    /// flight, and then retries all.
    /// </summary>
    private Sent? Choose(bool mayBegin)
    {
        var waiting = _unacknowledged.Find(static batch => !batch.IsInFlight);
        if (waiting is not null)
        {
            return !_isJava || waiting == _unacknowledged[0] ? waiting : null;
        }

        if (!mayBegin || !_prng.Chance(0.6))
        {
            return null;
        }

        var batch = new Sent(_next, 1 + _prng.Next(3));
        _next += batch.Count;
        _unacknowledged.Add(batch);
        return batch;
    }

    private string? WhyWrong(Sent batch, ErrorCode answer)
    {
        batch.IsInFlight = false;
        var isFirst = batch == _unacknowledged[0];
        if (answer == ErrorCode.None)
        {
            _unacknowledged.Remove(batch);
            return isFirst ? null : $"sequence {batch.Sequence} is acknowledged before {_unacknowledged[0].Sequence}";
        }

        _isDraining = !_isJava;
        return answer == ErrorCode.OutOfOrderSequenceNumber && isFirst ? $"the producer fails at sequence {batch.Sequence}" : null;
    }

    private string? WhyNotSettled()
    {
        if (_unacknowledged.Count > 0)
        {
            return $"sequence {_unacknowledged[0].Sequence} is never acknowledged";
        }

        var stored = _new.Log.SelectMany(static batch => batch.Sequences).ToList();
        var missing = Enumerable.Range(0, _next).Except(stored).ToList();
        Lost = missing.Count;
        return !stored.SequenceEqual(stored.Distinct().Order()) ? "the log has records twice or in another order"
            : _new.Skipped > missing.Count ? "the loss report would have more records than are missing"
            : missing.Except(_old.Log.SelectMany(static batch => batch.Sequences)).Any() ? "a record is in neither home's log"
            : null;
    }

    private sealed record Sent(int Sequence, int Count)
    {
        public bool IsInFlight { get; set; }

        public IEnumerable<int> Sequences => Enumerable.Range(Sequence, Count);
    }

    private sealed class Request(Sent batch)
    {
        public Sent Batch => batch;

        /// <summary>Null while the gateway waits for the lost home.</summary>
        public ErrorCode? Answer { get; set; }
    }

    private sealed class Home(int leaderEpoch)
    {
        private readonly ProducerStates _producers = new(TimeSpan.FromDays(1));

        public List<Sent> Log { get; } = [];

        public long Skipped => _producers.SkippedSince(NewEpoch);

        public ErrorCode Take(Sent batch, bool isHasty)
        {
            var sent = new ProducerBatch(ProducerId, 0, batch.Sequence, batch.Count - 1, 0, IsTransactional: false, IsControl: false);
            var failoverEpoch = leaderEpoch == NewEpoch ? NewEpoch : 0;
            var verdict = _producers.Check(sent, failoverEpoch);
            verdict = isHasty && verdict.Error == ErrorCode.NotLeaderOrFollower ? _producers.Check(sent, failoverEpoch) : verdict;
            if (verdict.IsAppend)
            {
                Append(batch, leaderEpoch);
            }

            return verdict.Error;
        }

        public void Append(Sent batch, int epoch)
        {
            Log.Add(batch);
            _producers.Apply(
                new(ProducerId, 0, batch.Sequence, batch.Count - 1, 0, IsTransactional: false, IsControl: false, epoch), _producers.EndOffset, nowMs: 0);
        }
    }
}

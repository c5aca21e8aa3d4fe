using Federation.Control.Regions;
using Federation.Core.Health;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>The answers of all regions to one <see cref="MeasureCall"/>, in the order of the regions.</summary>
/// <param name="Unknown">The regions whose answers are missing or incomplete.</param>
internal sealed record RegionAnswers(IReadOnlyList<(string Region, MeasureAnswer Answer)> Answers, UnknownRegion[] Unknown)
{
    /// <summary>Asks all regions in parallel.</summary>
    public static Task<RegionAnswers> AskAsync(ControlOptions options, Audience audience, MeasureCall call, CancellationToken cancel) =>
        AskAsync(options, audience, region => region.MeasureAsync(call, cancel));

    /// <summary>The same for a function that throws <see cref="IOException"/> when a region does not answer.</summary>
    public static async Task<RegionAnswers> AskAsync(ControlOptions options, Audience audience, Func<IRegionPeer, Task<MeasureAnswer>> ask)
    {
        var answers = await Task.WhenAll(options.Regions().Select(async region =>
        {
            try
            {
                return (Region: region.Region.Name, Answer: await ask(options.PeerOf(region.Region) ?? throw new IOException("no process of it is known")).ConfigureAwait(false));
            }
            catch (IOException e)
            {
                return (Region: region.Region.Name, Answer: new MeasureAnswer { Problem = e.Message });
            }
        })).ConfigureAwait(false);

        // A reason may have the addresses of the federation's machines.
        return new(
            answers,
            [
                .. answers.Where(static region => region.Answer.Problem is not null)
                    .Select(region => new UnknownRegion(region.Region, audience.Tenants is null ? region.Answer.Problem! : "its measurements are not available at the moment")),
            ]);
    }

    /// <summary>One list of all answers.</summary>
    public IEnumerable<T> All<T>(Func<MeasureAnswer, IEnumerable<T>> of) => Answers.SelectMany(region => of(region.Answer));

    /// <summary>One member of the answers that have it.</summary>
    public IEnumerable<T> Each<T>(Func<MeasureAnswer, T?> of)
        where T : class => Answers.Select(region => of(region.Answer)).OfType<T>();
}

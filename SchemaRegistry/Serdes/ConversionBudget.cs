namespace SchemaRegistry.Serdes;

/// <summary>
/// Adds up the work of converting many keys and values, so that their owner can stop when it <see cref="IsUsedUp"/>. One value may take half of the steps, however many are
/// left: whether a value can be converted does not depend on those before it. One owner.
/// </summary>
/// <param name="steps">A step is a field, an item, a keyword of a JSON Schema, or some bytes of the result.</param>
public sealed class ConversionBudget(long steps)
{
    public bool IsUsedUp => Spent >= steps;

    internal long StepsOfValue => steps / 2;

    internal long Spent { get; set; }
}

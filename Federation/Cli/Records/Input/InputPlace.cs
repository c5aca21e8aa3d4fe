namespace Federation.Cli.Records.Input;

/// <summary>Where a record begins in the input.</summary>
/// <param name="Source">The name of the file, or "standard input".</param>
/// <param name="Line">From 1.</param>
/// <param name="Number">The record's number, from 1; 0 for what is no record, such as a header.</param>
internal readonly record struct InputPlace(string Source, long Line, long Number = 0)
{
    public CliException Error(string reason) => new($"{this}: {reason}", ExitCode.Usage);

    public override string ToString() => $"{Source}, line {Line}{(Number == 0 || Number == Line ? "" : $" (record {Number})")}";
}

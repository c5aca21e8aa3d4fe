using System.CommandLine.Parsing;

namespace Federation.Cli;

/// <summary>Reads names of regions in options and files. A region's name has only small letters, so `EU` can only mean `eu`.</summary>
internal static class RegionNames
{
    /// <summary>The name as the federation has it.</summary>
    public static string Of(string text) => text.Trim().ToLowerInvariant();

    /// <summary>The parser of an option or argument with one region.</summary>
    public static string Read(ArgumentResult result) => Of(result.Tokens is [var token] ? token.Value : "");

    /// <summary>The regions of texts that may each have several, separated by commas.</summary>
    public static string[] Split(params IEnumerable<string> texts) =>
        [.. texts.SelectMany(static text => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)).Select(Of)];
}

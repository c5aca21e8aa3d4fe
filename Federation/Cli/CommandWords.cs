using System.CommandLine;

namespace Federation.Cli;

/// <summary>How all programs of `fed` read their words, so that any name can be one.</summary>
internal static class CommandWords
{
    /// <summary>By default, the parser takes a word that begins with @ for a file with further words.</summary>
    public static ParserConfiguration Parser { get; } = new() { ResponseFileTokenReplacer = null };

    /// <summary>Words after # are a comment: an interactive zsh passes it on when a line is copied from a document. After `--`, it is a name.</summary>
    public static string[] WithoutComment(string[] args) => Array.FindIndex(args, static arg => arg is "#" or "--") is >= 0 and var at && args[at] == "#" ? args[..at] : args;
}

using System.CommandLine;
using System.CommandLine.Parsing;
using Kernel;

namespace Federation.Cli;

/// <summary>Options and arguments that take one of a fixed set of words, as <see cref="Choice"/> reads them. Their value is the word as it is spelled in the set.</summary>
internal static class ChoiceOption
{
    public static Option<string> OneOf(this Option<string> option, params string[] words)
    {
        option.CompletionSources.Add(words);
        option.CustomParser = result => Read(result, option.Name, words);
        return option;
    }

    public static Argument<string> OneOf(this Argument<string> argument, params string[] words)
    {
        argument.CompletionSources.Add(words);
        argument.CustomParser = result => Read(result, argument.Name, words);
        return argument;
    }

    private static string? Read(ArgumentResult result, string name, string[] words)
    {
        var text = result.Tokens is [var token] ? token.Value : "";
        var word = Choice.Find(text, words);
        if (word is null)
        {
            result.AddError($"{name} does not take '{text}'{Spelling.Hint(text, words)}");
        }

        return word;
    }
}

using System.CommandLine;
using System.CommandLine.Parsing;

namespace Federation.Cli;

/// <summary>
/// Replaces `@FILE` on a command line by the words in that file. Names and values may begin with @ too. So the
/// word stays if an option takes it as its value, if it follows `--`, or if there is no such file.
/// </summary>
internal static class ResponseFiles
{
    /// <summary>A file can name further files, or itself.</summary>
    private const int MaxFiles = 100;
    private const int MaxFileChars = 1024 * 1024;

    /// <summary>Returns the words to parse. Throws <see cref="InvalidDataException"/> if a file cannot be used.</summary>
    /// <param name="parse">Parses the beginning of the command line.</param>
    public static string[] Expand(string[] args, Func<string[], ParseResult> parse)
    {
        var (words, at, files) = (CommandWords.WithoutComment(args), 0, 0);
        while (at < words.Length && words[at] != "--")
        {
            if (words[at] is not ['@', .. var path] || !File.Exists(path) || EndsWithValue(parse(words[..(at + 1)])))
            {
                at++;
                continue;
            }

            if (++files > MaxFiles)
            {
                throw new InvalidDataException($"@{path}: a command reads at most {MaxFiles} files. Does this one name itself?");
            }

            words = [.. words[..at], .. Read(path), .. words[(at + 1)..]];
        }

        return words;
    }

    private static bool EndsWithValue(ParseResult parsed)
    {
        for (var command = parsed.CommandResult; command is not null; command = command.Parent as CommandResult)
        {
            var values = command.Children.OfType<OptionResult>().SelectMany(static option => option.Tokens);
            if (values.Any(value => ReferenceEquals(value, parsed.Tokens[^1])))
            {
                return true;
            }
        }

        return false;
    }

    private static IEnumerable<string> Read(string path)
    {
        try
        {
            // The length of a pipe is not known in advance.
            using var reader = File.OpenText(path);
            var text = new char[MaxFileChars + 1];
            var length = reader.ReadBlock(text);
            if (length > MaxFileChars)
            {
                throw new InvalidDataException($"@{path}: the file has more than {MaxFileChars} characters");
            }

            var lines = new string(text, 0, length).Split('\n', StringSplitOptions.TrimEntries);
            return lines.Where(static line => !line.StartsWith('#'))
                .SelectMany(static line => CommandWords.WithoutComment([.. CommandLineParser.SplitCommandLine(line)]));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"@{path}: {e.Message}", e);
        }
    }
}

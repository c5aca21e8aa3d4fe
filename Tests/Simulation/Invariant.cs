using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Tests.Simulation;

/// <summary>The rules that the simulations check. <c>Tests/Simulation/README.md</c> lists them by name.</summary>
internal static class Invariant
{
    /// <summary>Throws <see cref="InvariantViolatedException"/> if the rule does not hold.</summary>
    public static void Require(string name, [DoesNotReturnIf(false)] bool holds, string what)
    {
        if (!holds)
        {
            throw new InvariantViolatedException(name, what);
        }
    }

    /// <summary>The same. The message is built only if the rule does not hold, because the simulations check millions of rules.</summary>
    public static void Require(string name, [DoesNotReturnIf(false)] bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] ref Message what)
    {
        if (!holds)
        {
            throw new InvariantViolatedException(name, what.Take());
        }
    }

    /// <summary>The compiler calls this for an interpolated string.</summary>
    [InterpolatedStringHandler]
    public ref struct Message
    {
        private DefaultInterpolatedStringHandler _text;

        public Message(int literalLength, int formattedCount, bool holds, out bool isNeeded)
        {
            isNeeded = !holds;
            _text = holds ? default : new DefaultInterpolatedStringHandler(literalLength, formattedCount, CultureInfo.InvariantCulture);
        }

        public void AppendLiteral(string value) => _text.AppendLiteral(value);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

        public string Take() => _text.ToStringAndClear();
    }
}

/// <summary>A rule does not hold. The message begins with its name.</summary>
internal sealed class InvariantViolatedException(string name, string what) : Exception($"{name}: {what}");

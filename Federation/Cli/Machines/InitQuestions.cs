namespace Federation.Cli.Machines;

/// <summary>Asks an operator for the regions and their machines. Repeats a question after an invalid answer.</summary>
internal sealed class InitQuestions(TextReader answers, TextWriter questions)
{
    /// <summary>Throws <see cref="InvalidDataException"/> if the input ends, or if the answers do not fit together.</summary>
    public FederationLayout Ask()
    {
        var names = Ask("Names of the regions, such as eu-west, us-east", FederationLayout.WhyNoNames);
        List<RegionHosts> regions = [.. names.Select(name => new RegionHosts(name, Ask($"Hosts of the machines in {name}: one, or three or more", FederationLayout.WhyNoHosts)))];
        var witness = names.Length != 2 ? null : Ask(
            "Two regions need a third vote. Host of a small machine in a third place",
            static hosts => hosts is [var host] ? FederationLayout.WhyNoHost(host) : "name one host")[0];
        return new(regions, witness);
    }

    private string[] Ask(string question, Func<IReadOnlyList<string>, string?> whyInvalid)
    {
        while (true)
        {
            questions.Write($"{question}: ");
            var answer = FederationLayout.Split(answers.ReadLine() ?? throw new InvalidDataException("a question has no answer; nothing was written"));
            if (whyInvalid(answer) is not { } why)
            {
                return answer;
            }

            questions.WriteLine(why);
        }
    }
}

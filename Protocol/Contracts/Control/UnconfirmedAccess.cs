namespace Protocol.Contracts.Control;

/// <summary>A change that takes access away is in the ledger, but some regions have not confirmed it. The answer then has the status 202, and its usual body.</summary>
public static class UnconfirmedAccess
{
    /// <summary>The header with these regions, separated by commas. If the region answers, it has each of the region's processes that did not, as REGION/NODE.</summary>
    public const string Header = "Federation-Unconfirmed";

    /// <summary>What that means for the operator.</summary>
    public static string Describe(string regions) =>
        $"the change is stored, but {regions} did not confirm it. Clients there may keep their previous access until the change arrives. "
        + "To end it now, stop these processes, or close their ports to clients. `fed status` shows what is unreachable";
}

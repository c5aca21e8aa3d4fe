namespace Federation.Core.Clusters;

/// <summary>Limits of what the ledger stores about a cluster.</summary>
public static class ClusterLimits
{
    /// <summary>Maximum number of bootstrap brokers.</summary>
    public const int MaxAddresses = 32;

    /// <summary>Maximum length of a broker's address: a host name and a port.</summary>
    public const int MaxAddressChars = 262;

    /// <summary>Maximum length of a cluster id. Kafka's have 22 characters.</summary>
    public const int MaxClusterIdChars = 255;

    /// <summary>Maximum size of the certificates, the key and the password together. The CA bundle of an operating system is smaller.</summary>
    public const int MaxCredentialBytes = 384 * 1_024;

    /// <summary>The same after encryption, in Base64.</summary>
    public const int MaxEncryptedCredentialChars = (MaxCredentialBytes + 1_024) * 4 / 3;
}
